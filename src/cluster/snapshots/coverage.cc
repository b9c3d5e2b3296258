#include "snapshots/coverage.h"

#include <algorithm>
#include <vector>

#include "consensus/quorum/quorums.h"
#include "node/core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::snapshots {

bool has_polled_quorums(std::span<const consensus::raft::Epoch> epochs, Offset cut_end,
                        std::span<const std::int32_t> unpolled_nodes) {
    for (std::size_t i = 0; i < epochs.size(); ++i) {
        if (i + 1 < epochs.size() && epochs[i + 1].start <= cut_end) continue;
        std::vector<NodeId> polled = epochs[i].configuration.nodes();
        std::erase_if(polled, [&](NodeId node) {
            return std::ranges::find(unpolled_nodes, node.value) != unpolled_nodes.end();
        });
        if (consensus::tally(epochs[i].configuration, polled, {}) != consensus::Verdict::kWon) {
            return false;
        }
    }
    return true;
}

bool is_covered(node::Core& owner, const partition::Partition& log, Offset cut_end,
                const Snapshot& snapshot) {
    if (snapshot.unpolled_nodes.empty() || cut_end >= log.high_watermark()) return true;
    if (owner.shared.cluster == nullptr) return true;
    const replicas::ReplicaPtr replica =
        owner.shared.cluster->at(owner.id()).replicas().find(replicas::group_id_of(log.key()));
    return replica != nullptr && has_polled_quorums(replica->group().history().epochs(), cut_end,
                                                    snapshot.unpolled_nodes);
}

}  // namespace dlog::snapshots
