/// Puts the reports of a cluster's nodes together into one look. Pure.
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
#include "monitor/snapshot.h"
#include "node/metadata_snapshot.h"

namespace dlog::console {

/// The topics of a view without the internal ones, and where each partition has its place in a
/// look. It is made anew only if the view changes.
struct Layout {
    explicit Layout(node::ViewPtr from);

    struct Place {
        std::size_t first = 0;
        std::size_t count = 0;
    };
    node::ViewPtr view;
    std::shared_ptr<const monitor::Topics> topics;
    std::unordered_map<TopicId, Place, IdHash> places;
    /// For each partition, the replicas that it is to have.
    std::vector<std::int32_t> replica_counts;
};

/// The cluster as this node hears of it, for what no report tells.
struct Hearsay {
    std::function<bool(NodeId)> is_heard;
    /// Returns monitor::kNoLeader if there is none.
    std::function<NodeId(TopicId, std::int32_t partition)> leader_of;
};

/// Nodes that have not answered are missing in `reports`. The look has no time yet.
[[nodiscard]] monitor::Look assemble(const Layout& layout, std::map<NodeId, NodeReport> reports,
                                     const Hearsay& hearsay);

}  // namespace dlog::console
