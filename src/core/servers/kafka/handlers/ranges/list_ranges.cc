/// ListRanges: the offset ranges and transactions that are visible to a read_committed reader, or
/// the cuts of partitions at a snapshot.
#include <algorithm>
#include <vector>

#include "kafka/authorization.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "node/core.h"
#include "node/log_start.h"
#include "node/tier_status.h"
#include "partition/committed_range.h"
#include "protocol/messages/list_ranges.h"
#include "snapshots/cuts.h"

namespace dlog::kafka {

namespace {

using protocol::ListRangesRequest;
using protocol::ListRangesResponse;
using RangesResult = ListRangesResponse::RangesPartitionResponse;
using RangesPart = RequestedPartition<ListRangesRequest::RangesPartition, RangesResult>;

constexpr Duration kCutsTimeoutMax = seconds(30);
/// Far more than a cluster has. It bounds the RPCs that repeat the list.
constexpr std::size_t kUnpolledNodesMax = 1024;

/// Finds the transactions that a read_committed reader of the offsets up to `end` does not see.
/// Also finds the last visible transaction of each producer in `asked`, which is sorted. A commit
/// or abort marker bumps its producer's epoch (KIP-890).
void compare(const std::vector<partition::ProducerStatus>& producers, Offset end,
             const std::vector<std::int64_t>& asked, RangesResult& answer) {
    for (const partition::ProducerStatus& producer : producers) {
        const bool ended_behind = producer.marker_offset >= end;
        const bool is_open = producer.transaction_start != kNoOffset;
        const std::int32_t epoch = producer.epoch.value;
        if (ended_behind || is_open) {
            answer.unseen.push_back(
                {.producer_id = producer.id.value, .epoch = ended_behind ? 0 : epoch + 1});
        }
        const bool has_ended = producer.marker_offset != kNoOffset;
        if (has_ended && std::ranges::binary_search(asked, producer.id.value)) {
            answer.seen.push_back(
                {.producer_id = producer.id.value, .epoch = ended_behind ? epoch - 1 : epoch});
        }
    }
}

void put_tier(const node::Core& owner, const partition::Partition& log, RangesResult& result) {
    auto status = owner.part<node::Tiering>().status_of(log);
    if (!status) return;
    result.tier = {.local_start = std::max(log.local_log_start_offset().value, result.first),
                   .local_bytes = static_cast<std::int64_t>(log.status().size_bytes),
                   .uploaded_end = status->is_known ? status->uploaded_end.value : -1,
                   .remote_bytes = static_cast<std::int64_t>(status->remote_bytes),
                   .remote_segments = static_cast<std::int64_t>(status->remote_segments),
                   .lag_bytes = static_cast<std::int64_t>(status->lag_bytes),
                   .lag_ms = status->lag_age.ms(),
                   .error = std::move(status->last_error)};
}

/// An error names the object store and quotes its response, which a topic's readers may not see.
void redact_tier_errors(const std::vector<RangesPart>& parts) {
    for (const RangesPart& part : parts) {
        auto& tier = part.answer->tier;
        if (!tier || tier->error.empty()) continue;
        tier->error = "tiered storage has failed; the cause requires Describe on the cluster";
    }
}

/// Runs on the partition's core. The producer ids of `body` are sorted.
port::Task<void> find_range(node::Core* owner, RangesPart* part, const ListRangesRequest* body) {
    RangesResult& answer = *part->answer;
    const auto latest =
        co_await find_confirmed(*owner, part->topic_id, PartitionId(answer.partition_index));
    if (!latest) {
        answer.error_code = latest.error();
        co_return;
    }
    const partition::PartitionPtr& partition = *latest;
    const partition::CommittedRange range =
        partition::committed_range(*partition, node::visible_start(*owner, *partition));
    answer.topic_id = part->topic_id;
    answer.end = range.end.value;
    answer.first = range.first.value;
    answer.record_count = range.record_count.value_or(-1);
    answer.is_plain = !partition->has_transactions();
    answer.epoch = range.epoch.value;
    answer.compacted_end = range.compacted_end.value;
    // For an epoch without records in the log, `end_of_epoch` returns the end of the previous
    // epoch.
    const LeaderEpoch epoch{part->asked->epoch};
    const auto ended = partition->end_of_epoch(epoch);
    if (ended && ended->epoch == epoch) answer.epoch_end = ended->end_offset.value;
    if (part->asked->end >= 0 && !answer.is_plain) {
        compare(partition->producers(), Offset{part->asked->end}, body->producers, answer);
    }
    if (body->wants_tier) put_tier(*owner, *partition, answer);
}

void put_cut(const snapshots::Cut& cut, RangesPart& part) {
    RangesResult& result = *part.answer;
    result.topic_id = part.topic_id;
    result.first = cut.range.first.value;
    result.end = cut.range.end.value;
    result.record_count = cut.range.record_count.value_or(-1);
    result.epoch = cut.range.epoch.value;
    result.compacted_end = cut.range.compacted_end.value;
    result.has_commit_times = cut.has_commit_times;
    for (const storage::TransactionStart& one : cut.excluded) {
        result.excluded.push_back({one.first_offset.value, one.producer_id.value});
    }
}

/// This node need not lead the partitions.
port::Task<void> put_cuts(node::Core* core, const ListRangesRequest* body,
                          std::vector<RangesPart> parts, ListRangesResponse* response) {
    if (body->snapshot_time < 0 || body->unpolled_nodes.size() > kUnpolledNodesMax) {
        response->error_code = protocol::ErrorCode::kInvalidRequest;
        response->error_message = "the snapshot has a negative time or too many unpolled nodes";
        co_return;
    }
    snapshots::CutsRequest wanted{
        .partitions = {},
        .wants_current_time = true,
        .deadline = core->ports.clock.now() +
                    std::clamp(milliseconds(body->timeout_ms), Duration{}, kCutsTimeoutMax)};
    if (body->snapshot_time > 0) {
        wanted.snapshot = {HybridTime(body->snapshot_time), body->unpolled_nodes};
    }
    for (const RangesPart& part : parts) {
        wanted.partitions.push_back({part.topic_id, PartitionId(part.asked->partition_index)});
    }
    auto found = co_await snapshots::find_cuts(core, std::move(wanted));
    if (!found) {
        response->error_code = found.error().code;
        response->error_message = std::move(found.error().message);
        co_return;
    }
    response->snapshot_time = found->snapshot.time.value;
    response->unpolled_nodes = std::move(found->snapshot.unpolled_nodes);
    response->wall_time_ms = core->shard.plausible_now().ms;
    for (std::size_t i = 0; i < found->cuts.size(); ++i) put_cut(found->cuts[i], parts[i]);
}

}  // namespace

port::Task<Response> handle_list_ranges(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<ListRangesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    std::ranges::sort(body->producers);
    ListRangesResponse response;
    NamedPartitions named;
    std::vector<RangesPart> parts = resolve_partitions<RangesPart>(
        *body, response, topics_for(request), [&](const node::TopicView& topic, const auto& asked) {
            return named.take(topic, asked.partition_index);
        });
    if (body->wants_cuts) {
        co_await put_cuts(&core, &*body, std::move(parts), &response);
        co_return respond(request, response);
    }
    co_await confirm_routed(&core, &parts);
    co_await visit_owners(&core, &parts, [&](node::Core* owner, RangesPart* part) {
        return find_range(owner, part, &*body);
    });
    const bool hides_errors =
        body->wants_tier && !may(request, access::Operation::kDescribe,
                                 access::ResourceType::kCluster, access::kClusterName);
    if (hides_errors) redact_tier_errors(parts);
    const auto count_column_files = request.gateway->column_file_counter();
    if (body->wants_columns && count_column_files != nullptr)
        co_await count_column_files(&core, &response);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
