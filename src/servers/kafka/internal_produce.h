/// Produce for parts of the node, as a call. `handlers/produce.cc` defines it.
#pragma once

#include "node/internal_append.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Checks and appends the batch as a Produce request with acks=all does, if this node leads the
/// partition. It begins and ends on the core `home`.
[[nodiscard]] port::Task<node::InnerAppended> produce_inner(node::Core* home,
                                                            node::InnerAppend* wanted);

}  // namespace dlog::kafka
