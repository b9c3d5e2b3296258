/// Replicas whose files are damaged get back from other nodes what they lack.
#pragma once

#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Runs on one core until the node stops: sees to what its reads have found damaged.
[[nodiscard]] port::Task<void> mend_replicas(node::Core* core);

}  // namespace dlog::control
