/// Produce as a function call, for node components. Defined in `handlers/produce.cc`.
#pragma once

#include "node/internal_append.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Validates and appends the batch like a Produce request with acks=all, if this node leads the
/// partition. It raises the partition's clock to `above` even if it declines, because a Produce
/// request then follows. Starts and returns on the core `home`.
[[nodiscard]] port::Task<node::InternalAppended> produce_inner(node::Core* home,
                                                               node::InternalAppend* wanted);

}  // namespace dlog::kafka
