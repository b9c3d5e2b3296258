/// ListOffsets: the earliest or latest offset, or the offset for a given or the maximum timestamp.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kafka/compute_pool.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/isolation.h"
#include "kafka/handlers/leader_epoch_check.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "node/core.h"
#include "node/errors.h"
#include "node/log_start.h"
#include "partition/tiered_log.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/replica_id.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;
using OffsetsResult = ListOffsetsResponse::ListOffsetsPartitionResponse;
using OffsetsPart = RequestedPartition<ListOffsetsRequest::ListOffsetsPartition, OffsetsResult>;

// The special negative timestamps.
constexpr std::int64_t kLatest = -1;
constexpr std::int64_t kEarliest = -2;
constexpr std::int64_t kMaxTimestamp = -3;           // KIP-734, version 7
constexpr std::int64_t kEarliestLocal = -4;          // KIP-405, version 8
constexpr std::int64_t kLatestTiered = -5;           // KIP-1005, version 9
constexpr std::int64_t kEarliestPendingUpload = -6;  // KIP-1023, version 11

constexpr std::int16_t kFirstWithLeaderEpoch = 4;  // KIP-320

/// The default of Kafka's remote.list.offsets.request.timeout.ms (KIP-1075).
constexpr Duration kRemoteSearchTimeout = seconds(30);
/// A search outlives its request, so this limits how many of them one connection can have running.
constexpr Duration kRemoteSearchTimeoutMin = seconds(1);

using TimeMatch = partition::Result<partition::TimestampOffset>;

port::Task<TimeMatch> search_by_time(node::Core& owner, partition::Partition& log,
                                     const access::Caller& caller, std::int64_t time,
                                     Offset start) {
    return time == kMaxTimestamp
               ? log.offset_of_max_timestamp(offload_for(owner, caller), start)
               : log.offset_for_timestamp(Timestamp{time}, offload_for(owner, caller), start);
}

struct RemoteTimeSearch {
    partition::PartitionPtr log;
    access::Caller caller;
    std::optional<TimeMatch> match = {};
    port::Notifier finished = {};
};

port::Task<void> run_time_search(node::Core* owner, std::shared_ptr<RemoteTimeSearch> search,
                                 std::int64_t time, Offset start) {
    const port::Gate::Hold hold = owner->work.enter();
    search->match = co_await search_by_time(*owner, *search->log, search->caller, time, start);
    search->finished.notify_all();
}

/// Returns nullopt at the deadline. The search then continues, and fills the cache for a retry.
port::Task<std::optional<TimeMatch>> search_until(node::Core* owner, partition::PartitionPtr log,
                                                  const access::Caller* caller, std::int64_t time,
                                                  Offset start, Instant deadline) {
    if (!log->tier().has_remote_range()) {
        co_return co_await search_by_time(*owner, *log, *caller, time, start);
    }
    if (owner->ports.clock.now() >= deadline) co_return std::nullopt;
    const auto search = std::make_shared<RemoteTimeSearch>(std::move(log), *caller);
    owner->ports.spawn.spawn(run_time_search(owner, search, time, start));
    if (!search->match) co_await search->finished.wait_until(owner->ports.clock, deadline);
    co_return search->match;
}

std::int16_t first_version_of(std::int64_t timestamp) {
    switch (timestamp) {
        case kMaxTimestamp:
            return 7;
        case kEarliestLocal:
            return 8;
        case kLatestTiered:
            return 9;
        case kEarliestPendingUpload:
            return 11;
        default:
            return timestamp < kEarliest ? INT16_MAX : std::int16_t{0};
    }
}

/// Returns the offset for kEarliest or a timestamp of tiered storage, or kNoOffset. It never waits
/// for the object store or the remote segment list.
Offset find_boundary(const partition::Partition& partition, std::int64_t timestamp, Offset start) {
    if (timestamp == kEarliest) return start;
    if (timestamp == kEarliestLocal) return std::max(start, partition.local_log_start_offset());
    const Offset uploaded = partition.tier().uploaded_end();
    if (timestamp == kLatestTiered) return uploaded > start ? uploaded - 1 : kNoOffset;
    return partition.config().tier.is_enabled ? std::max(start, uploaded) : kNoOffset;
}

/// Runs on the partition's core.
void find_end_of_replica(const node::Core& owner, const OffsetsPart& part) {
    OffsetsResult& answer = *part.answer;
    const partition::PartitionPtr partition =
        owner.shard.find(part.topic_id, PartitionId(answer.partition_index));
    if (partition == nullptr) {
        answer.error_code = ErrorCode::kReplicaNotAvailable;
        return;
    }
    answer.offset = partition->log_end_offset().value;
    answer.leader_epoch = partition->leader_epoch().value;
}

/// Runs on the partition's core.
port::Task<void> find_offset(node::Core* owner, OffsetsPart* part,
                             const ListOffsetsRequest* request, const access::Caller* caller,
                             Instant deadline) {
    const std::int64_t timestamp = part->asked->timestamp;
    if (request->replica_id == protocol::kDebuggingConsumer && timestamp == kLatest) {
        find_end_of_replica(*owner, *part);
        co_return;
    }
    OffsetsResult& answer = *part->answer;
    const auto latest =
        co_await find_confirmed(*owner, part->topic_id, PartitionId(answer.partition_index));
    if (!latest) {
        answer.error_code = latest.error();
        co_return;
    }
    const partition::PartitionPtr& partition = *latest;
    const LeaderEpoch epoch = partition->leader_epoch();
    answer.error_code = check_known_epoch(part->asked->current_leader_epoch, epoch);
    if (answer.error_code != ErrorCode::kNone) co_return;
    const partition::Isolation isolation = isolation_of(request->isolation_level);
    const Offset start =
        node::fetch_start(*owner, *partition, fetch_isolation_of(request->isolation_level));
    TimeMatch found;
    switch (timestamp) {
        case kLatest:
            found->offset = partition->readable_to(isolation);
            found->leader_epoch = epoch;
            break;
        case kEarliest:
        case kEarliestLocal:
        case kLatestTiered:
        case kEarliestPendingUpload:
            found->offset = find_boundary(*partition, timestamp, start);
            found->leader_epoch = partition->epoch_of(found->offset);
            break;
        default: {
            const auto match =
                co_await search_until(owner, partition, caller, timestamp, start, deadline);
            if (!match) {
                answer.error_code = ErrorCode::kRequestTimedOut;
                co_return;
            }
            found = *match;
        }
    }
    if (!found) {
        answer.error_code = node::error_code_of(found.error());
        co_return;
    }
    // As in Kafka, only records that the client could fetch match, including aborted ones.
    const bool is_found_by_time = timestamp >= 0 || timestamp == kMaxTimestamp;
    if (is_found_by_time && found->offset >= partition->readable_to(isolation)) co_return;
    answer.offset = found->offset.value;
    answer.timestamp = found->timestamp.ms;
    answer.leader_epoch = found->leader_epoch.value;
}

}  // namespace

port::Task<Response> handle_list_offsets(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ListOffsetsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    ListOffsetsResponse response;
    // Kafka rejects every occurrence of a partition that is named more than once.
    std::map<std::pair<std::string_view, std::int32_t>, int> times_named;
    for (const auto& topic : body->topics) {
        for (const auto& asked : topic.partitions) {
            ++times_named[{addressed_name(request, *core.view, topic.name), asked.partition_index}];
        }
    }
    const auto check = [&](const node::TopicView& topic, const auto& asked) {
        if (times_named.at({topic.topic->name, asked.partition_index}) > 1) {
            return ErrorCode::kInvalidRequest;
        }
        const bool is_known = request.version >= first_version_of(asked.timestamp);
        return is_known ? ErrorCode::kNone : ErrorCode::kUnsupportedVersion;
    };
    std::vector<OffsetsPart> parts =
        resolve_partitions<OffsetsPart>(*body, response, topics_for(request), check);
    const Duration timeout = body->timeout_ms > 0
                                 ? std::max(milliseconds(body->timeout_ms), kRemoteSearchTimeoutMin)
                                 : kRemoteSearchTimeout;
    const Instant deadline = core.ports.clock.now() + timeout;
    const auto is_latest = [](const OffsetsPart& part) { return part.asked->timestamp == kLatest; };
    // A replica's own end is a diagnostic, which must work without a quorum.
    if (body->replica_id != protocol::kDebuggingConsumer ||
        !std::ranges::all_of(parts, is_latest)) {
        co_await confirm_routed(&core, &parts);
    }
    co_await visit_owners(&core, &parts, [&](node::Core* owner, OffsetsPart* part) {
        return find_offset(owner, part, &*body, request.caller, deadline);
    });
    if (request.version < kFirstWithLeaderEpoch) {
        for (auto& topic : response.topics) {
            for (OffsetsResult& answer : topic.partitions) answer.leader_epoch = -1;
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
