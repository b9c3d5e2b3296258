/// Lets commands continue to read if retention deletes the records that they would read next.
#pragma once

#include "base/ids.h"
#include "cli/session.h"
#include "client/consumer/fetcher.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::cli {

/// Handles the error in `fetched`. If the next records were deleted, seeks to the log start offset
/// and returns it. Otherwise returns the original error.
[[nodiscard]] port::Task<client::Result<Offset>> skip_deleted(Session& session,
                                                              client::Fetcher& fetcher,
                                                              const client::Fetched* fetched);

}  // namespace dlog::cli
