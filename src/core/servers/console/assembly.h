/// Merges the reports of all nodes into one cluster snapshot. Performs no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "console/messages/look_calls.h"
#include "console/monitor/snapshot.h"
#include "node/metadata_snapshot.h"

namespace dlog::console {

/// The non-internal topics of a metadata snapshot, and each partition's index in a cluster
/// snapshot. It is rebuilt only when the metadata changes.
struct Layout {
    explicit Layout(node::MetadataPtr from);

    struct Place {
        std::size_t first = 0;
        std::size_t count = 0;
    };
    node::MetadataPtr view;
    std::shared_ptr<const monitor::Topics> topics;
    std::unordered_map<TopicId, Place, IdHash> places;
    /// The expected number of replicas of each partition.
    std::vector<std::int32_t> replica_counts;
};

/// This node's own knowledge of liveness and leaders, used where a node report is missing.
struct PeerReports {
    std::function<bool(NodeId)> is_heard;
    /// Returns monitor::kNoLeader if the partition has no leader.
    std::function<NodeId(TopicId, std::int32_t partition)> leader_of;
};

/// `reports` omits the nodes that did not respond. The caller sets the snapshot's timestamps.
[[nodiscard]] monitor::Snapshot assemble(const Layout& layout, std::map<NodeId, NodeReport> reports,
                                         const PeerReports& peer_reports);

}  // namespace dlog::console
