/// DeleteRecords: advances the log start offset of partitions.
#include <optional>
#include <vector>

#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "kafka/internal_topics.h"
#include "kafka/latest_holds.h"
#include "kafka/packed_topic.h"
#include "metadata/settings/retention_lock.h"
#include "node/errors.h"
#include "protocol/messages/delete_records.h"

namespace dlog::kafka {
namespace {

using protocol::DeleteRecordsRequest;
using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;
using DeletionPart = RequestedPartition<DeleteRecordsRequest::DeleteRecordsPartition,
                                        DeleteRecordsResponse::DeleteRecordsPartitionResult>;

/// The special offset that means all committed records.
constexpr std::int64_t kHighWatermark = -1;
/// How long to wait for the other replicas to commit the new log start offset.
constexpr Duration kQuorumPatience = seconds(10);

/// Runs on the partition's core.
port::Task<void> delete_records(node::Core* owner, DeletionPart* part) {
    const auto partition =
        owner->shard.find(part->topic_id, PartitionId(part->asked->partition_index));
    if (partition == nullptr) {
        part->answer->error_code = owner->missing_error(part->topic_id);
        co_return;
    }
    if (!partition->leadership().is_here) {
        part->answer->error_code = ErrorCode::kNotLeaderOrFollower;
        co_return;
    }
    const node::TopicView* const topic = owner->view->find(part->topic_id);
    const bool is_repair = topic != nullptr && topic->is_internal;
    if (!partition->config().deletes_old && !is_repair) {
        // Only compaction may remove records from a compact-only topic.
        part->answer->error_code = ErrorCode::kPolicyViolation;
        co_return;
    }
    std::optional<Offset> before;
    if (part->asked->offset != kHighWatermark) before = Offset{part->asked->offset};
    const auto start = co_await partition->delete_records(before);
    if (!start) {
        part->answer->error_code = node::error_code_of(start.error());
        co_return;
    }
    const Instant deadline = owner->ports.clock.now() + kQuorumPatience;
    if (const auto safe = co_await partition->start_committed(*start, deadline); !safe) {
        part->answer->error_code = node::error_code_of(safe.error());
        co_return;
    }
    part->answer->low_watermark = start->value;
}

}  // namespace

port::Task<Response> handle_delete_records(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<DeleteRecordsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    DeleteRecordsResponse response;
    NamedPartitions named;
    const bool knows_holds = co_await learn_latest_holds(&core);
    const auto check = [&](const node::TopicView& topic, const auto& asked) {
        if (is_protected(topic, may_change_internal_topics(request))) {
            return ErrorCode::kInvalidTopicException;
        }
        if (!metadata::check_unprotected(*topic.topic) ||
            would_leave_packs(request, topic, asked.offset))
            return ErrorCode::kPolicyViolation;
        if (!knows_holds && !topic.is_internal) return ErrorCode::kRequestTimedOut;
        return named.take(topic, asked.partition_index);
    };
    std::vector<DeletionPart> parts = resolve_partitions<DeletionPart>(
        *body, response, topics_for(request), check, {.low_watermark = -1});
    co_await visit_owners(&core, &parts, &delete_records);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
