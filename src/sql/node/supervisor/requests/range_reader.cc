#include "supervisor/requests/range_reader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/admin.h"
#include "client/ranges.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

constexpr std::int64_t kFetchBytes = 2 << 20;
/// The fetch size per offset for short ranges. A fetch always returns at least one whole batch.
constexpr std::int64_t kRecordBytes = 16 << 10;
/// Storage errors of a tiered topic are retried only for this time, which covers the election of a
/// coordinator. The node has already retried its requests to the object store.
constexpr Duration kTierRetryTime = seconds(5);

bool is_tiered_topic(const node::Core& core, TopicId id) {
    const node::TopicView* const topic = core.view == nullptr ? nullptr : core.view->find(id);
    return topic != nullptr &&
           (topic->log_config.tier.is_enabled || topic->log_config.tier.has_source);
}

client::Result<void> check_not_deleted(const node::Core& core, const RecordRange& range) {
    if (core.view == nullptr || core.view->find(range.topic_id) != nullptr) return {};
    return std::unexpected(
        client::broker_error(protocol::ErrorCode::kUnknownTopicOrPartition, range.topic));
}

/// Adds the leader's last error, which names the object if the user may describe the cluster.
port::Task<client::Error> with_tier_error(client::Cluster* cluster, std::string topic,
                                          std::int32_t partition, client::Error error) {
    const client::TopicSizes sizes{{topic, partition + 1}};
    const auto index = static_cast<std::size_t>(partition);
    const auto ranges = co_await client::query_ranges(
        *cluster, {.topics = sizes, .wants_tier = true, .only_partition = index},
        cluster->ports().clock.now() + kTierRetryTime);
    if (!ranges) co_return error;
    const auto& tier = ranges->at(topic)[index].tier;
    if (tier && !tier->error.empty()) error.detail += ": " + tier->error;
    co_return error;
}

std::int32_t fetch_bytes_for(const RecordRange& range) {
    const std::int64_t count = range.end <= range.first ? 1 : range.end - range.first;
    return static_cast<std::int32_t>(std::min(count, kFetchBytes / kRecordBytes) * kRecordBytes);
}

/// Merges batches that are contiguous in the response frame into one buffer.
std::vector<Buffer> pieces_of(const client::Fetched& fetched) {
    std::vector<Buffer> pieces;
    ByteView piece;
    for (const ByteView batch : fetched.batches) {
        if (!piece.empty() && piece.data() + piece.size() == batch.data()) {
            piece = {piece.data(), piece.size() + batch.size()};
            continue;
        }
        if (!piece.empty()) pieces.push_back(fetched.frame.slice_of(piece));
        piece = batch;
    }
    if (!piece.empty()) pieces.push_back(fetched.frame.slice_of(piece));
    return pieces;
}

contract::Error deleted_records_error(const RecordRange& range) {
    return {.sqlstate = sqlstate::kSnapshotTooOld,
            .message = "snapshot too old: records of \"" + range.topic +
                       "\" were deleted before they were read",
            .detail =
                "Retention, TRUNCATE or a DeleteRecords request has deleted the start of "
                "partition " +
                std::to_string(range.partition) + " since the snapshot.",
            .hint =
                "Run the transaction again. If retention is the cause, skip the oldest records "
                "with a filter on _timestamp or _offset."};
}

}  // namespace

RangeReader::RangeReader(InternalClient& client, RecordRange range)
    : client_(client),
      range_(std::move(range)),
      address_(topic_address(range_.topic_id)),
      fetcher_(client.cluster(), {.bytes_max = fetch_bytes_for(range_),
                                  .partition_bytes_max = fetch_bytes_for(range_),
                                  .isolation = client::Isolation::kReadCut}),
      hold_(client.users().enter()) {
    // The topic may have been recreated or have gained partitions since the client last used it.
    const client::TopicInfoPtr known = client.cluster().known_topic(address_);
    if (known == nullptr || known->id != range_.topic_id ||
        range_.partition >= std::ssize(known->partitions)) {
        client.cluster().forget_topic(address_);
    }
    fetcher_.assign(address_, range_.partition, Offset(range_.first),
                    {.end = Offset(range_.end), .excluded = range_.excluded});
}

bool RangeReader::is_secret() const {
    const node::MetadataPtr& view = client_.core().view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(range_.topic_id);
    return topic == nullptr || topic->config.encrypts_values;
}

port::Task<client::Result<BatchPiece>> RangeReader::fetch() {
    const Instant deadline = client_.cluster().default_deadline();
    const Instant first_deadline =
        is_tiered_topic(client_.core(), range_.topic_id)
            ? std::min(deadline, client_.core().ports.clock.now() + kTierRetryTime)
            : deadline;
    const EndAtInterrupt watch(client_);
    while (!is_closing_ && fetcher_.position(address_, range_.partition).value < range_.end) {
        // The fetcher would retry an unknown topic until the deadline.
        DLOG_CO_TRY(check_not_deleted(client_.core(), range_));
        auto answers = co_await fetcher_.poll(first_deadline);
        if (!answers && first_deadline < deadline && !is_closing_ && !client_.is_ended()) {
            if (answers.error().code == protocol::ErrorCode::kKafkaStorageError) {
                co_return std::unexpected(co_await with_tier_error(
                    &client_.cluster(), address_, range_.partition, std::move(answers).error()));
            }
            if (answers.error().is_retriable()) answers = co_await fetcher_.poll(deadline);
        }
        if (is_closing_) break;
        if (client_.is_ended()) {
            co_return std::unexpected(client::Error{.kind = client::ErrorKind::kTimedOut,
                                                    .detail = "records of topic " + range_.topic});
        }
        // A recreated topic has different records, and may never reach the end of the range.
        DLOG_CO_TRY(check_not_deleted(client_.core(), range_));
        if (!answers) co_return std::unexpected(std::move(answers).error());
        if (answers->empty()) continue;
        client::Fetched& fetched = answers->front();
        if (!fetched.batches.empty()) {
            co_return BatchPiece{.batches = pieces_of(fetched),
                                 .is_end = fetched.next_offset.value >= range_.end};
        }
        if (!fetched.error) continue;
        if (fetched.error->code != protocol::ErrorCode::kOffsetOutOfRange) {
            co_return std::unexpected(*std::move(fetched.error));
        }
        if (!range_.must_be_complete && fetched.log_start_offset > fetched.from) {
            fetcher_.seek(address_, range_.partition, fetched.log_start_offset);
            continue;
        }
        // The response rarely has the log start offset, and the log may have lost its end instead.
        const auto starts = co_await client::list_offsets(
            client_.cluster(), address_, std::vector(1, range_.partition), client::kEarliestOffset,
            deadline, client::Isolation::kReadUncommitted);
        has_lost_records_ = starts && !starts->empty() && starts->front().offset > fetched.from;
        co_return std::unexpected(*std::move(fetched.error));
    }
    co_return BatchPiece{.is_end = true};
}

contract::Error RangeReader::error_of(const client::Error& error) const {
    contract::Error said = client_.error_of(error);
    // The topic existed when the statement began.
    if (said.sqlstate == sqlstate::kUndefinedTable) {
        said.message = "the topic \"" + range_.topic + "\" was deleted while it was read";
    }
    const bool is_tiered = is_tiered_topic(client_.core(), range_.topic_id);
    const bool is_unreadable = error.code == protocol::ErrorCode::kKafkaStorageError ||
                               error.kind == client::ErrorKind::kTimedOut;
    if (is_tiered && is_unreadable && !client_.is_ended()) {
        return {.sqlstate = sqlstate::kIoError,
                .message = "could not read partition " + std::to_string(range_.partition) +
                           " of the tiered topic \"" + range_.topic + "\"",
                .detail = error.text(),
                .hint =
                    "The object store may be unavailable, or an object is missing or corrupt. "
                    "Run `dlog tier status` and `dlog tier verify` for the topic."};
    }
    return said;
}

port::Task<contract::Result<BatchPiece>> RangeReader::next() {
    DLOG_ASSERT(!is_reading_);
    is_reading_ = true;
    auto piece = co_await fetch();
    is_reading_ = false;
    has_read_.notify_all();
    if (has_lost_records_) co_return std::unexpected(deleted_records_error(range_));
    if (!piece) co_return std::unexpected(error_of(piece.error()));
    co_return *std::move(piece);
}

port::Task<void> RangeReader::close() {
    is_closing_ = true;
    co_await fetcher_.close();
    while (is_reading_) co_await has_read_.wait();
    // Allow the client to be closed.
    hold_ = {};
}

}  // namespace dlog::supervisor
