/// Internal appends to the partitions of another node. Unlike a Produce request, this RPC carries
/// timestamps in both directions, and only nodes can send it.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "node/internal_append.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Returns one result for each of `appends`, which must share their caller, client id and
/// transactional id. A failure of the RPC is an error of each.
[[nodiscard]] port::Task<std::vector<node::InternalAppended>> append_on_node(
    node::Core* home, NodeId node, std::span<const node::InternalAppend> appends);

using LocalAppend = port::Task<node::InternalAppended> (*)(node::Core*, node::InternalAppend*);

/// The RPC handler. Runs `append` for all batches in parallel. Returns nullopt to reject the
/// request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_batches_call(node::Core* core, Buffer request,
                                                                   LocalAppend append);

}  // namespace dlog::control
