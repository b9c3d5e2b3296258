#include "control/replica_fetch.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "consensus/raft/frame.h"
#include "control/messages/node_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/log_replay.h"
#include "partition/commit_times.h"
#include "port/clock.h"
#include "record/batch.h"
#include "record/run.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

using partition::PartitionPtr;
using peers::CallError;
using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kReplicaCallTimeout = seconds(2);
static_assert(record::kBatchBytesMax <= consensus::raft::kCallBodyMax);

/// Runs on the core that owns the partition.
Task<std::optional<Buffer>> read_here(node::Core& core, RecordsCall call) {
    const PartitionPtr partition = core.shard.find(call.topic_id, PartitionId(call.partition));
    // Raft's log matching property: two logs with the same term at an offset are identical up to
    // that offset. So records committed on the requester are valid here, even if this replica does
    // not know that they are committed.
    const Offset next(call.next);
    if (partition == nullptr || partition->log_end_offset() < next ||
        partition->epoch_of(next - 1) != LeaderEpoch(call.last_epoch)) {
        co_return std::nullopt;
    }
    if (call.wants_times)
        co_return co_await partition->commit_times().export_page(Offset(call.first), next);
    const auto most = std::min(static_cast<std::uint32_t>(call.max_bytes), kRecordsCallBytes);
    auto read = co_await partition->read(
        {.from = Offset(call.first), .max_bytes = most, .at_least_one = true, .limit = next});
    if (!read || read->size_bytes == 0) co_return std::nullopt;
    auto bytes = co_await node::gather(core, *std::move(read));
    if (!bytes) co_return std::nullopt;
    const record::BatchSpan stretch = record::first_uniform_span(bytes->view());
    if (stretch.has_placeholders || stretch.size_bytes == 0) co_return std::nullopt;
    co_return bytes->slice(0, stretch.size_bytes);
}

}  // namespace

Task<std::optional<Buffer>> fetch_from_replica(node::Core& core, NodeId node,
                                               partition::PartitionKey key, RecordRange range) {
    RecordsCall call;
    call.topic_id = key.topic_id;
    call.partition = key.partition.value;
    call.first = range.first.value;
    call.next = range.next.value;
    call.last_epoch = range.last_epoch.value;
    call.wants_times = range.wants_times;
    call.max_bytes =
        static_cast<std::int32_t>(std::clamp<std::size_t>(range.max_bytes, 1, kRecordsCallBytes));
    peers::Links& links = core.shared.cluster->at(core.id()).links();
    auto bytes =
        co_await links.call(node, replicas::kRecordsCall, replicas::encode_body(std::move(call)),
                            core.ports.clock.now() + kReplicaCallTimeout);
    if (!bytes) co_return std::nullopt;
    co_return *std::move(bytes);
}

Task<std::expected<Buffer, CallError>> answer_records_call(node::Core& core, Buffer body) {
    const auto call = replicas::decode_body<RecordsCall>(body.view());
    const bool is_valid = call && call->partition >= 0 && call->first >= 0 &&
                          call->first < call->next && call->max_bytes > 0;
    if (!is_valid) co_return std::unexpected(CallError::kRefused);
    const CoreId owner = replicas::owner_of(call->topic_id, PartitionId(call->partition),
                                            core.ports.spawn.core_count());
    std::optional<Buffer> found = co_await node::on(
        &core, &core.other(owner), [&](node::Core& there) { return read_here(there, *call); });
    if (!found) co_return std::unexpected(CallError::kRefused);
    co_return *std::move(found);
}

std::vector<NodeId> ReplicaFetcher::most_likely_first(const replicas::Replica& replica) const {
    const partition::PartitionKey& key = replica.partition()->key();
    const auto last = found_at_.find({.topic = key.topic_id, .partition = key.partition});
    const std::optional<NodeId> leader = replica.partition()->leadership().leader;
    std::vector<NodeId> nodes = replica.group().history().configuration().nodes();
    std::erase(nodes, core_.config.node_id);
    std::ranges::sort(nodes, {}, [&](NodeId node) {
        const bool was_last = last != found_at_.end() && last->second == node;
        return std::tuple(!replica.is_live(node), !was_last, leader != node, node);
    });
    return nodes;
}

Task<std::optional<Buffer>> ReplicaFetcher::records(partition::PartitionKey key, Offset from,
                                                    Offset next, std::size_t max_bytes) {
    return fetch(std::move(key), {.first = from, .next = next, .max_bytes = max_bytes});
}

Task<std::optional<Buffer>> ReplicaFetcher::commit_page(partition::PartitionKey key, Offset from,
                                                        Offset next) {
    return fetch(std::move(key), {.first = from, .next = next, .wants_times = true});
}

Task<std::optional<Buffer>> ReplicaFetcher::fetch(partition::PartitionKey key, RecordRange range) {
    const GroupId group{.topic = key.topic_id, .partition = key.partition};
    const ReplicaPtr replica = core_.shared.cluster->at(core_.id()).replicas().find(group);
    if (replica == nullptr) co_return std::nullopt;
    range.last_epoch = replica->partition()->epoch_of(range.next - 1);
    for (const NodeId node : most_likely_first(*replica)) {
        // Replication reads timestamps too, and must not wait for a failed node.
        if (core_.stopping.is_raised() || (range.wants_times && !replica->is_live(node))) break;
        auto bytes = co_await fetch_from_replica(core_, node, key, range);
        if (!bytes) continue;
        found_at_.insert_or_assign(group, node);
        co_return std::move(bytes);
    }
    co_return std::nullopt;
}

}  // namespace dlog::control
