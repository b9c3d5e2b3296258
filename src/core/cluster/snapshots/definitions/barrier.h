/// Waits until other nodes know a change of the catalog. Callable on any core.
///
/// Both functions wait for every node that the failure detector reports as up, but only a few
/// seconds for one whose metadata lags. The leaders' checks still cover such a node's statements.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "coordination/runtime/transaction_calls.h"
#include "metadata/catalog/definition.h"
#include "port/task.h"

namespace dlog::definitions {

/// Also waits until each of `partitions` has a leader that knows the prepared change, holds its
/// lease, and has committed its log. Returns a timestamp that no snapshot exceeds which those nodes
/// have served without knowing the change. Once `gives_up` is true, it returns a partition that
/// still lacks such a leader.
[[nodiscard]] port::Task<std::expected<HybridTime, coordinators::LogPlace>> await_prepared(
    node::Core* home, metadata::ChangeId change, std::vector<coordinators::LogPlace> partitions,
    std::function<bool()> gives_up);

[[nodiscard]] port::Task<void> await_finished(node::Core* home, metadata::ChangeId change);

/// The RPC handler. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_barrier_call(node::Core& core,
                                                                   Buffer request);

}  // namespace dlog::definitions
