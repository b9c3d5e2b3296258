/// Sends the RPCs of schema/lock_calls.kafka.
#pragma once

#include <expected>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/core.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"

namespace dlog::lockmanager {

/// Short enough that the caller can honour a cancel request before the node would kill its engine.
inline constexpr Duration kCallMax = seconds(1);

/// Returns within `kCallMax`.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> call_node(node::Core* core,
                                                                            NodeId node,
                                                                            Buffer body);

}  // namespace dlog::lockmanager
