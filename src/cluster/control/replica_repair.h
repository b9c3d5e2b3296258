/// Repairs corrupt replica files with records fetched from other nodes.
#pragma once

#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Runs on one core until the node stops, and repairs the corruption that the core's reads have
/// detected.
[[nodiscard]] port::Task<void> repair_replicas(node::Core* core);

}  // namespace dlog::control
