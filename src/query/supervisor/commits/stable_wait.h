/// Serves feature levels below 14, at which statements read only up to the last stable offset.
#pragma once

#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Waits for the earlier transactions that hide the committed records in `written`, so that the
/// session can read them. It does not wait for transactions that other producers keep open.
[[nodiscard]] port::Task<void> await_stable(CommitContext* context, const WrittenSpans* written);

}  // namespace dlog::supervisor
