#include "control/replica_repair.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/log.h"
#include "control/replica_fetch.h"
#include "control/replica_reconciler.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "port/clock.h"
#include "record/batch.h"
#include "record/run.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using partition::PartitionPtr;
using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kRepairInterval = seconds(1);
constexpr Duration kRepairRetryPause = seconds(30);

enum class RepairOutcome { kRepaired, kFailed, kIncompatible };

/// For each corrupt range, the nodes whose copy does not fit the local file, usually because of
/// compaction. The repair skips these nodes, because a retry would transfer the whole range and
/// fail again.
using IncompatibleNodes =
    std::map<std::tuple<consensus::raft::GroupId, Offset, Offset>, std::set<NodeId>>;

/// Returns true if the fetched `bytes` can replace a piece of the corrupt `range`: they start at
/// the expected offset, and reach the range's end offset exactly if they reach its end position in
/// the file.
bool piece_fits(const storage::Corruption& piece, ByteView bytes,
                const storage::Corruption& range) {
    const auto first = record::BatchSplitter(bytes).next();
    if (first && *first && (*first)->header.base_offset != piece.first_offset) return false;
    if (piece.next_offset == range.next_offset) return piece.end_position == range.end_position;
    return piece.next_offset < range.next_offset && piece.end_position < range.end_position;
}

/// True if `node` can read a batch with this offset, which may extend beyond a corrupt range.
Task<bool> has_offset(node::Core* core, PartitionPtr partition, NodeId node, Offset offset) {
    const Offset end = partition->high_watermark();
    const RecordRange range{
        .first = offset, .next = end, .last_epoch = partition->epoch_of(end - 1), .max_bytes = 1};
    co_return (co_await fetch_from_replica(*core, node, partition->key(), range)).has_value();
}

bool is_compacted_at(const partition::Partition& partition, const storage::Corruption& range) {
    return partition.commit_times().may_differ_elsewhere(range.first_offset);
}

/// Copies the range from `node` in pieces, since it can be a whole segment.
Task<RepairOutcome> repair_from(node::Core* core, PartitionPtr partition, NodeId node,
                                storage::Corruption corruption) {
    const LeaderEpoch last_epoch = partition->epoch_of(corruption.next_offset - 1);
    const bool is_compacted = is_compacted_at(*partition, corruption);
    storage::Corruption piece = corruption;
    while (!core->stopping.is_raised()) {
        const RecordRange rest{.first = piece.first_offset,
                               .next = corruption.next_offset,
                               .last_epoch = last_epoch,
                               .max_bytes = kRecordsCallBytes};
        auto bytes = co_await fetch_from_replica(*core, node, partition->key(), rest);
        if (!bytes && is_compacted && co_await has_offset(core, partition, node, rest.first))
            co_return RepairOutcome::kIncompatible;
        if (!bytes) break;
        piece.next_offset = record::first_uniform_span(bytes->view()).next_offset;
        piece.end_position = piece.position + bytes->size();
        // A piece must not be written unless all are known to fit, because it would be served.
        if (is_compacted && piece.next_offset != corruption.next_offset)
            co_return RepairOutcome::kIncompatible;
        if (!co_await partition->repair(piece, *bytes)) {
            if (piece_fits(piece, bytes->view(), corruption)) break;
            co_return RepairOutcome::kIncompatible;
        }
        if (piece.next_offset == corruption.next_offset) co_return RepairOutcome::kRepaired;
        piece.first_offset = piece.next_offset;
        piece.position = piece.end_position;
    }
    co_return RepairOutcome::kFailed;
}

std::size_t other_voters(const replicas::Replica& replica) {
    return replica.group().history().configuration().nodes().size() - 1;
}

/// Repairs the range from the first voter that has the records.
Task<bool> repair(node::Core* core, ReplicaPtr replica, storage::Corruption corruption,
                  std::set<NodeId>* incompatible) {
    const PartitionPtr& partition = replica->partition();
    if (corruption.next_offset > partition->high_watermark()) co_return false;
    for (const NodeId node : replica->group().history().configuration().nodes()) {
        if (node == core->config.node_id || core->stopping.is_raised()) continue;
        if (incompatible->contains(node)) continue;
        const RepairOutcome outcome = co_await repair_from(core, partition, node, corruption);
        if (outcome == RepairOutcome::kIncompatible) {
            incompatible->insert(node);
            if (is_compacted_at(*partition, corruption) && other_voters(*replica) > 1) continue;
            core->ports.log.error(
                "cannot repair corrupt records: the other replica's file layout differs; if no "
                "replica can repair them, move the partition off this node, or start the node with "
                "an empty data directory",
                {{"topic", partition->key().topic},
                 {"partition", partition->key().partition},
                 {"first_offset", corruption.first_offset},
                 {"next_offset", corruption.next_offset},
                 {"node", node}});
        }
        if (outcome != RepairOutcome::kRepaired) continue;
        core->ports.log.info("repaired corrupt records from another node",
                             {{"topic", partition->key().topic},
                              {"partition", partition->key().partition},
                              {"first_offset", corruption.first_offset},
                              {"next_offset", corruption.next_offset},
                              {"node", node}});
        co_return true;
    }
    co_return false;
}

/// Gives up a compacted log if all other voters have the corrupt records in another form. There
/// must be two of them, because one could have corruption elsewhere that only this log can replace.
Task<void> replace_compacted(node::Core* core, ReplicaReconciler* reconciler, ReplicaPtr replica,
                             std::set<NodeId> incompatible) {
    const auto leader = [&] { return replica->group().leader().value_or(core->config.node_id); };
    if (replica->partition()->leadership().is_here && !incompatible.empty() &&
        replica->hand_over()) {
        // A preferred leader would have the partition back before the next round.
        port::Clock& clock = core->ports.clock;
        const Instant deadline = clock.now() + kRepairInterval;
        while (leader() == core->config.node_id &&
               co_await replica->partition()->progress().wait_until(clock, deadline)) {
        }
    }
    const bool is_redundant = incompatible.size() >= std::max(other_voters(*replica), 2UZ);
    if (is_redundant && incompatible.contains(leader()))
        co_await reconciler->replace(std::move(replica));
}

/// Returns the pause before the next attempt, if some corruption remains.
Task<std::optional<Duration>> repair_all(node::Core* core, ReplicaReconciler* reconciler,
                                         IncompatibleNodes* incompatible) {
    IncompatibleNodes earlier = std::exchange(*incompatible, {});
    std::optional<Duration> pause;
    for (const ReplicaPtr& replica : core->shared.cluster->at(core->id()).replicas().all()) {
        for (const storage::Corruption& corruption : replica->partition()->damages()) {
            if (core->stopping.is_raised() || replica->partition()->is_closed()) break;
            const std::tuple range(replicas::group_id_of(replica->partition()->key()),
                                   corruption.first_offset, corruption.next_offset);
            if (co_await repair(core, replica, corruption, &earlier[range])) continue;
            const auto tried = incompatible->insert(earlier.extract(range)).position;
            pause = pause.value_or(kRepairRetryPause);
            if (!is_compacted_at(*replica->partition(), corruption)) continue;
            // No other replica can serve the range meanwhile.
            pause = kRepairInterval;
            co_await replace_compacted(core, reconciler, replica, tried->second);
        }
    }
    co_return pause;
}

}  // namespace

Task<void> repair_replicas(node::Core* core, ReplicaReconciler* reconciler) {
    const port::Gate::Hold hold = core->work.enter();
    port::Clock& clock = core->ports.clock;
    IncompatibleNodes incompatible;
    std::uint64_t seen = 0;
    Instant next_try = kNever;
    while (co_await core->stopping.pause_for(clock, kRepairInterval)) {
        const std::uint64_t found = core->shard.corrupt_ranges();
        if (found == seen && clock.now() < next_try) continue;
        seen = found;
        const std::optional<Duration> pause = co_await repair_all(core, reconciler, &incompatible);
        next_try = pause ? clock.now() + *pause : kNever;
    }
}

}  // namespace dlog::control
