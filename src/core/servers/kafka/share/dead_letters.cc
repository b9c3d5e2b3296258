#include "kafka/share/dead_letters.h"

#include <optional>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "kafka/compute_pool.h"
#include "kafka/internal_call.h"
#include "node/core.h"
#include "node/errors.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace dlog::kafka {

using port::Task;
using protocol::ErrorCode;

namespace {

/// The size of one read, and the size at which a batch of dead letters is complete.
constexpr std::size_t kDeadLetterBatchBytes = 256 << 10;
constexpr std::int16_t kDeadLetterMetadataVersion = 12;
constexpr std::int16_t kDeadLetterProduceVersion = 9;

struct LetterDestination {
    std::int32_t partition = 0;
    NodeId leader;
};

/// If the dead-letter topic rejects a batch, the next style is tried.
struct LetterStyle {
    bool is_single = false;
    bool copies = false;
    /// Says why a requested copy is missing.
    std::string_view omission = {};
};

struct LetterBatch {
    /// Empty if compaction has removed all records up to `covered.last`.
    Buffer batch = {};
    WrittenLetters covered = {};
};

std::string failure_text(ErrorCode code, const std::optional<std::string>& message = {}) {
    return std::string(protocol::error_code_name(code)) + (message ? ": " + *message : "");
}

/// Builds dead letters on any thread.
class LetterBuilder {
  public:
    LetterBuilder(const DeadLetters& letters, std::string topic, Timestamp now)
        : letters_(letters),
          topic_(std::move(topic)),
          partition_(std::to_string(letters.log->key().partition.value)),
          now_(now) {}

    record::Result<LetterBatch> build(ByteView batches, const LetterStyle& style,
                                      record::ReaderScratch& scratch) const {
        record::BatchBuilder builder({});
        std::int64_t last = -1;
        bool is_full = false;
        auto range = letters_.ranges.begin();
        record::BatchSplitter splitter(batches);
        // The last batch may be partial.
        for (auto batch = splitter.next(); batch && *batch && !is_full; batch = splitter.next()) {
            DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open((*batch)->bytes, scratch));
            record::Record one;
            while (!is_full) {
                DLOG_TRY_ASSIGN(const bool has_record, reader.next(one));
                last = has_record ? one.offset.value : reader.header().last_offset().value;
                while (range != letters_.ranges.end() && range->last < last) ++range;
                if (!has_record || range == letters_.ranges.end()) break;
                if (last < range->first) continue;
                append(builder, one, *range, style);
                is_full = style.is_single || builder.size_bytes() >= kDeadLetterBatchBytes;
            }
            is_full = is_full || range == letters_.ranges.end();
        }
        const WrittenLetters covered{.last = last, .count = builder.record_count()};
        if (covered.count == 0) return LetterBatch{.covered = covered};
        DLOG_TRY_ASSIGN(Buffer built, builder.build());
        return LetterBatch{.batch = std::move(built), .covered = covered};
    }

  private:
    void append(record::BatchBuilder& builder, record::Record one,
                const delivery::RecordRange& range, const LetterStyle& style) const {
        const std::string offset = std::to_string(one.offset.value);
        const std::string count = std::to_string(range.delivery_count);
        const std::string message = std::string(range.state == delivery::RecordState::kRejected
                                                    ? "A consumer rejected the record."
                                                    : "The record reached the delivery limit.") +
                                    std::string(style.omission);
        std::vector<record::RecordHeader> headers;
        while (style.copies && one.headers.count() > 0) {
            const record::RecordHeader header = one.headers.next();
            // A producer must not be able to forge the headers below.
            if (!as_text(header.key).starts_with("__dlq.errors.")) headers.push_back(header);
        }
        const auto add = [&](std::string_view name, std::string_view value) {
            headers.push_back({.key = as_bytes(name), .value = as_bytes(value)});
        };
        add("__dlq.errors.topic", topic_);
        add("__dlq.errors.partition", partition_);
        add("__dlq.errors.offset", offset);
        add("__dlq.errors.group", letters_.group_id);
        add("__dlq.errors.delivery.count", count);
        add("__dlq.errors.message", message);
        if (!style.copies) one.key = one.value = std::nullopt;
        builder.append(now_, one.key, one.value, headers);
    }

    const DeadLetters& letters_;
    const std::string topic_;
    const std::string partition_;
    const Timestamp now_;
};

/// The topic is created like any other that a producer names.
Task<std::expected<LetterDestination, std::string>> find_destination(node::Core* core,
                                                                     const DeadLetters* letters) {
    protocol::MetadataRequest request;
    request.topics.emplace().emplace_back().name = letters->writer.topic;
    request.allow_auto_topic_creation = true;
    const auto response =
        co_await call_internally(core, letters->writer.caller, core->config.node_id,
                                 kDeadLetterMetadataVersion, std::move(request));
    if (!response) co_return std::unexpected(failure_text(response.error()));
    const auto& topic = response->topics.at(0);
    if (topic.partitions.empty()) co_return std::unexpected(failure_text(topic.error_code));
    if (!topic.hash_ranges.empty())
        co_return std::unexpected("a dead letter topic cannot have partitioning=range");
    const auto source = static_cast<std::size_t>(letters->log->key().partition.value);
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& one = topic.partitions[(source + i) % topic.partitions.size()];
        if (one.leader_id < 0) continue;
        co_return LetterDestination{one.partition_index, NodeId(one.leader_id)};
    }
    co_return std::unexpected(failure_text(ErrorCode::kLeaderNotAvailable));
}

Task<protocol::ProduceResponse::PartitionProduceResponse> produce_letters(
    node::Core* core, const DeadLetterWriter* writer, LetterDestination to, Buffer batch) {
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = static_cast<std::int32_t>(kInternalCallTimeout.ms());
    auto& topic = request.topic_data.emplace_back();
    topic.name = writer->topic;
    topic.partition_data.push_back(
        {.index = to.partition, .records = protocol::Records(batch.view())});
    auto response = co_await call_internally(core, writer->caller, to.leader,
                                             kDeadLetterProduceVersion, std::move(request));
    if (response) co_return std::move(response->responses.at(0).partition_responses.at(0));
    co_return protocol::ProduceResponse::PartitionProduceResponse{.error_code = response.error()};
}

/// A copy of an encrypted value would survive `dlog forget`.
std::vector<LetterStyle> letter_styles(const DeadLetters& letters, const node::TopicView& source) {
    if (letters.wants_copies && !source.config.encrypts_values) {
        return {
            {.copies = true},
            {.is_single = true, .copies = true},
            {.is_single = true,
             .omission = " It is not copied, because the dead-letter topic rejected the copy."}};
    }
    const std::string_view omission =
        letters.wants_copies ? " It is not copied, because its topic is encrypted." : "";
    return {{.omission = omission}, {.is_single = true, .omission = omission}};
}

}  // namespace

Task<std::expected<WrittenLetters, std::string>> write_dead_letters(node::Core* core,
                                                                    DeadLetters letters) {
    const node::MetadataPtr view = core->view;
    const node::TopicView* const source = view->find(letters.log->key().topic_id);
    if (source == nullptr) co_return std::unexpected(failure_text(ErrorCode::kUnknownTopicId));
    DLOG_CO_TRY_ASSIGN(const LetterDestination to, co_await find_destination(core, &letters));
    auto read = co_await letters.log->read_records({.from = Offset(letters.ranges.front().first),
                                                    .max_bytes = kDeadLetterBatchBytes,
                                                    .at_least_one = true});
    if (!read) co_return std::unexpected(failure_text(node::error_code_of(read.error())));
    const Buffer batches = *std::move(read);
    const LetterBuilder builder(letters, source->topic->name, core->shard.wall_now());
    std::string failure;
    for (const LetterStyle& style : letter_styles(letters, *source)) {
        record::Result<LetterBatch> built;
        co_await partition::run_decoder(offload_for(*core, letters.writer.caller), &core->scratch,
                                        batches.view(), [&](record::ReaderScratch& scratch) {
                                            built = builder.build(batches.view(), style, scratch);
                                        });
        if (!built || built->covered.last < letters.ranges.front().first) {
            co_return std::unexpected("the records cannot be read");
        }
        if (built->batch.empty()) co_return built->covered;
        const auto result = co_await produce_letters(core, &letters.writer, to, built->batch);
        if (result.error_code == ErrorCode::kNone) co_return built->covered;
        failure = failure_text(result.error_code, result.error_message);
        const bool is_about_records = result.error_code == ErrorCode::kMessageTooLarge ||
                                      result.error_code == ErrorCode::kRecordListTooLarge ||
                                      result.error_code == ErrorCode::kInvalidRecord;
        if (!is_about_records) break;
    }
    co_return std::unexpected(std::move(failure));
}

}  // namespace dlog::kafka
