/// A node's side of the autopilot: it reports its load, and obeys throttles and limits.
#pragma once

#include "autopilot/messages/autopilot_calls.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::autopilot {

/// Collects and resets the counters of all cores. Call it on the controller core.
[[nodiscard]] port::Task<LoadReport> report_load(node::Core* home, Duration lease);

/// Returns the time that the report's counters cover, in seconds. It is never 0.
[[nodiscard]] double seconds_of(const LoadReport& report);

/// `produce_rate` is this node's, in bytes per second. Call it on the controller core.
[[nodiscard]] port::Task<void> apply_directives(node::Core* home, DirectivesCall directives,
                                                double produce_rate);

}  // namespace dlog::autopilot
