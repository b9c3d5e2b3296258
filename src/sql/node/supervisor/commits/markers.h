/// Waits for the markers of a transaction that has ended.
#pragma once

#include "base/time.h"
#include "coordination/decision.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Waits until each partition in `written` has the marker of `producer`'s transaction. It never
/// waits for another transaction. A local partition wakes the caller; leaders on other nodes are
/// polled.
///
/// Sets `has_marker` and `marker` in `written`. Returns false if a partition lacks the
/// marker, or is unreachable, at the deadline.
[[nodiscard]] port::Task<bool> await_markers(CommitContext* context, WrittenSpans* written,
                                             coordination::Producer producer, Instant deadline);

}  // namespace dlog::supervisor
