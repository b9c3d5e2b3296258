/// Waits until a commit's records are visible to readers.
#pragma once

#include "base/time.h"
#include "coordination/decision.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Waits until the last stable offset has passed the `written` records, which requires their own
/// transaction and all earlier ones in their partitions to have ended. It waits for transactions
/// that are about to end, but not for those that other producers keep open. A local partition wakes
/// the caller; leaders on other nodes are polled.
///
/// `producer` wrote the records, and is empty if they are not transactional. Sets `is_visible` and
/// `marker` in `written`. Returns false if a partition still lacks the transaction's marker, or is
/// unreachable, at the deadline.
[[nodiscard]] port::Task<bool> await_visible(CommitContext* context, WrittenSpans* written,
                                             coordination::Producer producer, Instant deadline);

}  // namespace dlog::supervisor
