/// Moves replicas off nodes that are being drained (node.draining), and onto nodes that should
/// receive their share (node.filling).
#pragma once

#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Runs on the controller core until the node stops. On the active controller, it drains nodes with
/// node.draining=true (metadata/nodes.h), reactivates nodes once that is unset, and gives nodes
/// with node.filling=true their share of replicas. It moves a few partitions at a time.
[[nodiscard]] port::Task<void> move_replicas(node::Core* home);

}  // namespace dlog::control
