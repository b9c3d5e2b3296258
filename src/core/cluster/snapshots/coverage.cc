#include "snapshots/coverage.h"

#include <algorithm>
#include <vector>

#include "base/result.h"
#include "consensus/quorum/quorums.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::snapshots {

namespace {

replicas::ReplicaPtr replica_of(node::Core& owner, const partition::Partition& log) {
    if (owner.shared.cluster == nullptr) return nullptr;
    return owner.shared.cluster->at(owner.id()).replicas().find(replicas::group_id_of(log.key()));
}

bool is_stalled(node::Core& owner, const partition::Partition& log, const Snapshot& snapshot) {
    if (snapshot.unpolled_nodes.empty() || !log.leadership().knows_committed) return false;
    const replicas::ReplicaPtr replica = replica_of(owner, log);
    return replica != nullptr && replica->needs_one_of(snapshot.unpolled_nodes) &&
           replica->live_replicas() < replica->group().history().configuration().nodes().size();
}

}  // namespace

bool has_polled_quorums(std::span<const consensus::raft::Epoch> epochs, Offset cut_end,
                        std::span<const std::int32_t> unpolled_nodes) {
    for (std::size_t i = 0; i < epochs.size(); ++i) {
        if (i + 1 < epochs.size() && epochs[i + 1].start <= cut_end) continue;
        std::vector<NodeId> polled = epochs[i].configuration.nodes();
        std::erase_if(polled, [&](NodeId node) {
            return std::ranges::find(unpolled_nodes, node.value) != unpolled_nodes.end();
        });
        if (!consensus::is_election_quorum(epochs[i].configuration, polled)) {
            return false;
        }
    }
    return true;
}

bool is_covered(node::Core& owner, const partition::Partition& log, Offset cut_end,
                const Snapshot& snapshot) {
    if (snapshot.unpolled_nodes.empty() || cut_end >= log.high_watermark()) return true;
    if (owner.shared.cluster == nullptr) return true;
    const replicas::ReplicaPtr replica = replica_of(owner, log);
    return replica != nullptr && has_polled_quorums(replica->group().history().epochs(), cut_end,
                                                    snapshot.unpolled_nodes);
}

port::Task<partition::Result<Finality>> advance_log(node::Core* owner, partition::PartitionPtr log,
                                                    const Snapshot* snapshot, Instant deadline) {
    if (!is_stalled(*owner, *log, *snapshot)) {
        DLOG_CO_TRY(co_await log->commit_times().advance_to(snapshot->time, deadline));
        co_return Finality::kFinal;
    }
    // A successor learns this clock before it commits, even if this node restarts.
    partition::HybridClock& clock = owner->shard.hybrid_clock();
    clock.observe(snapshot->time);
    if (snapshot->time > clock.stored().ceiling) {
        const auto stored = co_await clock.cover({.ceiling = snapshot->time});
        if (!stored) co_return std::unexpected(partition::Error::kStorageFailed);
    }
    co_return Finality::kProvisional;
}

bool confirm_cut(node::Core& owner, const partition::Partition& log, const Snapshot& snapshot,
                 Finality finality) {
    const replicas::ReplicaPtr replica =
        snapshot.unpolled_nodes.empty() ? nullptr : replica_of(owner, log);
    if (replica == nullptr || !replica->needs_one_of(snapshot.unpolled_nodes)) {
        return finality == Finality::kFinal;
    }
    if (!replica->repeats_provisional_cut(snapshot.time)) return false;
    if (finality == Finality::kProvisional) replica->note_provisional_cut(snapshot.time);
    return true;
}

}  // namespace dlog::snapshots
