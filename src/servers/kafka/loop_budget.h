/// Limits on the work that a request does on a core's event loop.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace dlog::kafka {

/// When a turn of the loop has taken this long, the next request or partition yields first.
inline constexpr Duration kLoopTurnMax = milliseconds(10);

/// The decompressed bytes that a request may validate on one loop, which takes up to about 30 ms.
/// The rest goes to the compute pool. Slower work counts each byte several times. The unit is not
/// time, because the decision precedes the work and has to be reproducible in the simulator.
inline constexpr std::size_t kLoopBudgetBytes = 16 << 20;

}  // namespace dlog::kafka
