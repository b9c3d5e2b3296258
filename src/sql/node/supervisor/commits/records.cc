#include "supervisor/commits/records.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/row_id.h"
#include "client/producer/partitioner.h"
#include "client/producer/producer.h"
#include "port/entropy.h"
#include "record/batch.h"
#include "record/expectation.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"
#include "wire/ipc/log_messages.h"

namespace dlog::supervisor {

namespace {

using WireRecord = ipc::WriteRecords::NewRecordData;

/// Keeps a batch below Kafka's default max.message.bytes.
constexpr std::size_t kCommitBatchBytesMax = (1 << 20) - 4096;

/// A batch above this size is allocated at once, because it would be copied often as it grows.
constexpr std::size_t kReservedBatchBytesMin = 64 << 10;

/// Returns an upper bound on the size of a record in a batch.
std::size_t bytes_in_batch(const WireRecord& record) {
    constexpr std::size_t kFrameBytes = 32;
    constexpr std::size_t kHeaderFrameBytes = 10;
    constexpr std::size_t kExpectationBytes = 32;
    std::size_t bytes = kFrameBytes;
    if (record.key) bytes += record.key->size();
    if (record.value) bytes += record.value->size();
    if (record.expected != ipc::kNoExpectation) bytes += kExpectationBytes;
    for (const auto& [name, value] : record.headers) {
        bytes += kHeaderFrameBytes + name.size() + (value ? value->size() : 0);
    }
    return bytes;
}

/// A batch names the oldest version among its records, so that its leader rejects it if any of them
/// is outdated.
std::int64_t oldest_version(std::int64_t first, std::int64_t second) {
    return first < 0 || second < 0 ? std::max(first, second) : std::min(first, second);
}

Timestamp timestamp_in(const RoutedRecords& commit, std::size_t index) {
    const Timestamp given{commit.message->records[index].timestamp_ms};
    return given == kNoTimestamp ? commit.now : given;
}

void append_record(record::BatchBuilder& batch, const WireRecord& record, Timestamp timestamp) {
    std::vector<record::RecordHeader> headers;
    for (const auto& [name, value] : record.headers) headers.push_back({name, value});
    std::string expected;
    if (record.expected != ipc::kNoExpectation) {
        expected = std::to_string(record.expected);
        headers.push_back({as_bytes(record::kExpectHeader), as_bytes(expected)});
    }
    batch.append(timestamp, record.key, record.value, headers);
}

/// Builds the batches of one partition.
class PartitionPacker {
  public:
    PartitionPacker(Destination destination, const record::BatchSpec& spec,
                    std::int64_t earlier_count)
        : destination_(destination), spec_(spec), builder_(spec), next_sequence_(earlier_count) {}

    void add(const RoutedRecords& commit, const RoutedRecords::Share& share,
             std::vector<CommitBatch>& batches) {
        span_.topic_name = share.topic_name;
        version_ = oldest_version(version_, share.version);
        if (share.load.bytes > kReservedBatchBytesMin) {
            builder_.reserve(std::min(share.load.bytes, kCommitBatchBytesMax));
        }
        for (const std::size_t index : share.records) {
            const WireRecord& record = commit.message->records[index];
            const bool fits = bytes_ + bytes_in_batch(record) <= kCommitBatchBytesMax;
            if (!fits && builder_.record_count() > 0) flush(batches);
            append_record(builder_, record, timestamp_in(commit, index));
            bytes_ += bytes_in_batch(record);
        }
    }

    void flush(std::vector<CommitBatch>& batches) {
        span_.record_count = builder_.record_count();
        // Sequence numbers wrap around at 2^31.
        builder_.set_producer(spec_.producer_id, spec_.producer_epoch,
                              static_cast<std::int32_t>(next_sequence_ & INT32_MAX));
        next_sequence_ += span_.record_count;
        auto bytes = builder_.build();
        DLOG_ASSERT(bytes.has_value());  // Only compression can fail.
        batches.push_back({.destination = destination_,
                           .bytes = *std::move(bytes),
                           .span = span_,
                           .definition = {.version = version_}});
        bytes_ = 0;
    }

  private:
    const Destination destination_;
    const record::BatchSpec spec_;
    record::BatchBuilder builder_;
    std::int64_t next_sequence_;
    std::size_t bytes_ = 0;
    WrittenSpan span_;
    std::int64_t version_ = -1;
};

}  // namespace

bool RoutedRecords::is_one_batch() const {
    if (shares.size() != 1) return false;
    const Share& share = shares.begin()->second;
    return share.records.size() == 1 || share.load.bytes <= kCommitBatchBytesMax;
}

Footprint RoutedRecords::footprint() const {
    Footprint footprint;
    for (const auto& [destination, share] : shares) {
        footprint.partitions.emplace(destination, share.load);
        for (const std::size_t index : share.records) {
            const auto& key = message->records[index].key;
            if (!key) continue;
            footprint.keys.push_back(std::hash<std::string_view>()(as_text(*key)) ^
                                     destination.topic.low);
        }
    }
    return footprint;
}

contract::Result<RoutedRecords> route_records(const node::Core& core,
                                              const ipc::WriteRecords& message) {
    std::vector<const node::TopicView*> topics;
    for (const auto& [name, id, version] : message.topics) {
        DLOG_TRY_ASSIGN(const node::TopicView* const topic, find_expected(core, name, id, version));
        topics.push_back(topic);
    }
    RoutedRecords routed{.message = &message, .now = core.shard.wall_now()};
    const auto chance = static_cast<std::int32_t>(core.ports.entropy.next() >> 33U);
    std::map<TopicId, std::int32_t> counts;
    // Consecutive records mostly have the same destination.
    auto latest = routed.shares.end();
    for (std::size_t i = 0; i < message.records.size(); ++i) {
        const WireRecord& record = message.records[i];
        const node::TopicView& topic = *topics.at(static_cast<std::size_t>(record.topic));
        const std::int32_t count = topic.partition_count();
        std::int32_t partition = record.partition < 0 ? chance % count : record.partition;
        if (record.partition < 0 && topic.ranges != nullptr) {
            const auto writable = topic.ranges->writable();
            partition = record.key ? topic.ranges->route(*record.key)
                                   : writable[static_cast<std::size_t>(chance) % writable.size()];
        } else if (record.partition < 0 && record.key && topic.uses_row_ids()) {
            partition = partition_for_row_id(*record.key, count);
        } else if (record.partition < 0 && record.key) {
            partition = client::hashed_partition(client::Partitioning::kMurmur2, *record.key, count)
                            .value_or(partition);
        }
        if (!topic.has(partition)) {
            return std::unexpected(engine_error(client::no_such_partition(
                {.topic = topic.topic->name, .partition = partition}, count)));
        }
        const Destination destination{topic.topic->id, partition};
        if (latest == routed.shares.end() || latest->first != destination) {
            latest = routed.shares.try_emplace(destination).first;
        }
        RoutedRecords::Share& share = latest->second;
        if (share.records.empty()) {
            const std::size_t limit = topic.limits.batch_bytes_max;
            share.topic_name = topic.topic->name;
            share.load.bytes_max = limit - std::min(limit, record::kBatchHeaderSize);
        }
        share.version = oldest_version(
            share.version, message.topics[static_cast<std::size_t>(record.topic)].version);
        share.records.push_back(i);
        share.positions.push_back(counts[topic.topic->id]++);
        share.load.bytes += bytes_in_batch(record);
    }
    return routed;
}

std::vector<CommitBatch> build_batches(std::span<const RoutedRecords* const> commits,
                                       record::BatchSpec spec, const WrittenSpans& earlier) {
    std::vector<CommitBatch> batches;
    std::map<Destination, PartitionPacker> packers;
    for (const RoutedRecords* const commit : commits) {
        for (const auto& [destination, share] : commit->shares) {
            const auto before = earlier.find(destination);
            const std::int64_t count = before == earlier.end() ? 0 : before->second.record_count;
            packers.try_emplace(destination, destination, spec, count)
                .first->second.add(*commit, share, batches);
        }
    }
    for (auto& [destination, packer] : packers) packer.flush(batches);
    return batches;
}

ipc::Appended locate_records(std::span<const RoutedRecords* const> commits, std::size_t index,
                             const WrittenSpans& written, bool is_transaction) {
    const RoutedRecords& commit = *commits[index];
    std::set<TopicId> omitted;
    for (const auto& [destination, share] : commit.shares) {
        const WrittenSpan& span = written.at(destination);
        const bool is_located = span.epoch != kNoEpoch &&
                                span.end.since(span.first) == span.record_count &&
                                (!is_transaction || span.marker != kNoOffset);
        if (!is_located) omitted.insert(destination.topic);
    }
    ipc::Appended appended;
    for (const auto& [destination, share] : commit.shares) {
        if (omitted.contains(destination.topic)) continue;
        const WrittenSpan& span = written.at(destination);
        auto& run = appended.runs.emplace_back();
        run.topic_id = id_text(destination.topic);
        run.partition = destination.partition;
        run.first = span.first.value;
        for (const RoutedRecords* const earlier : commits.first(index)) {
            const auto found = earlier->shares.find(destination);
            if (found != earlier->shares.end()) run.first += std::ssize(found->second.records);
        }
        DLOG_ASSERT(run.first + std::ssize(share.records) <= span.end.value, run.first);
        run.epoch = span.epoch.value;
        run.marker = span.marker.value;
        run.positions = share.positions;
        for (const std::size_t record : share.records) {
            const bool is_own = span.log_append_time == kNoTimestamp;
            run.timestamps_ms.push_back(
                (is_own ? timestamp_in(commit, record) : span.log_append_time).ms);
        }
    }
    return appended;
}

}  // namespace dlog::supervisor
