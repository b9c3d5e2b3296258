/// The tasks that a node runs as other nodes join and leave the cluster.
#pragma once

#include "port/task.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
class MetadataSnapshot;
}  // namespace dlog::node

namespace dlog::control {

/// Runs on the controller core until the node stops. It maintains connections to the cluster's
/// nodes, detects when the rebuild after a disk loss is complete, and, on the active controller,
/// keeps enough standby controllers for failover.
[[nodiscard]] port::Task<void> run_membership(node::Core* home);

/// Runs before a node with a new data directory registers. If the cluster metadata does not list
/// the node, it is new rather than one that lost its disk, so its rebuild flag is cleared. A new
/// node therefore gets replicas and becomes a controller only once it can vote, even after a crash.
[[nodiscard]] port::Task<void> end_refill_if_new(node::Core* home);

/// Applies leader.replication.throttled.rate, or else the throttle of the autopilot.
void update_catch_up_rate(node::Core& home);

/// Enables fast failure detection for the nodes that share a partition with this node, and for the
/// other controllers if this node is one.
void watch_neighbours(node::Core& home, const node::MetadataSnapshot& view);

/// Makes every node that is not a controller replicate the metadata log without voting (as a Raft
/// learner).
void update_learners(node::Core& home, replicas::Replica& metadata_replica);

}  // namespace dlog::control
