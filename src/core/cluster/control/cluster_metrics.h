/// Cluster metrics as seen by one node, and their rendering in the Prometheus text format.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/ids.h"
#include "port/task.h"
#include "replicas/leader_table.h"
#include "replicas/peers/metrics.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

struct ClusterMetrics {
    // The number of partitions that this node leads, and of those that lack in-sync replicas.
    std::uint64_t led = 0;
    std::uint64_t under_replicated = 0;
    std::uint64_t under_min_isr = 0;
    /// Counted over all partitions of the cluster.
    std::uint64_t leaderless = 0;
    replicas::Failovers failovers;
    peers::Metrics links;
    std::set<NodeId> heard;
};

/// Must be called on core 0 of a node that is part of a cluster.
[[nodiscard]] port::Task<ClusterMetrics> read_cluster_metrics(node::Core& home);

[[nodiscard]] std::string render_cluster_metrics(const ClusterMetrics& metrics);

}  // namespace dlog::control
