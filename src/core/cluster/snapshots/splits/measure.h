/// Requests the barrier or the log start of a partition from its leader. Callable on any core.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "coordination/runtime/transaction_calls.h"
#include "port/task.h"

namespace dlog::splits {

/// Returns the partition's barrier (`HashRange::barrier`), which is `known` unless the log has
/// changed. No leader appends a record afterwards. Returns nullopt if the partition has no leader,
/// an open transaction, or a leader that does not know yet that it is being sealed.
[[nodiscard]] port::Task<std::optional<Offset>> measure_barrier(node::Core* home,
                                                                coordinators::LogPlace place,
                                                                Offset known);

/// Returns nullopt if the partition has no leader.
[[nodiscard]] port::Task<std::optional<Offset>> measure_start(node::Core* home,
                                                              coordinators::LogPlace place);

/// The RPC handler. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_measure_call(node::Core& core,
                                                                   Buffer request);

}  // namespace dlog::splits
