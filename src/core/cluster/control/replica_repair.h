/// Repairs corrupt replica files with records fetched from other nodes.
#pragma once

#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

class ReplicaReconciler;

/// Runs on one core until the node stops, and repairs the corruption that the core's reads have
/// detected. A compacted log that cannot be repaired is replaced.
[[nodiscard]] port::Task<void> repair_replicas(node::Core* core, ReplicaReconciler* reconciler);

}  // namespace dlog::control
