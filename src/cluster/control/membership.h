/// A node's duties while nodes come and go.
#pragma once

#include "port/task.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
class View;
}  // namespace dlog::node

namespace dlog::control {

/// Runs on the controller's core until the node stops. It keeps in touch with the nodes that the
/// cluster has, finds out when a new data folder has what an earlier one had, and where this node
/// is the controller it sees to it that enough others could take over.
[[nodiscard]] port::Task<void> keep_membership(node::Core* home);

/// Runs before a node with a new data directory registers. If the cluster's current metadata does
/// not list the node, it has no partition to refill, and this ends the refill. So a new node gets
/// replicas and becomes a controller only when it can vote, also after a crash.
[[nodiscard]] port::Task<void> end_refill_if_new(node::Core* home);

/// Watches the nodes that hold partitions beside this one, or are controllers like it, closely
/// enough to notice at once when one falls silent.
void stay_close(node::Core& home, const node::View& view);

/// Everyone who does not vote on the cluster's metadata follows it.
void teach_others(node::Core& home, replicas::Replica& metadata_replica);

}  // namespace dlog::control
