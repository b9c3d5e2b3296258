/// Lets commands continue to read if retention deletes the records that they would read next.
#pragma once

#include "base/ids.h"
#include "cli/session.h"
#include "client/error.h"
#include "client/consumer/fetcher.h"
#include "port/task.h"

namespace dlog::cli {

/// `fetched` ended with an error. If the records to read next were deleted meanwhile, continues at
/// the first offset that is left and returns it. For any other reason, returns the error of
/// `fetched`.
[[nodiscard]] port::Task<client::Result<Offset>> skip_deleted(Session& session,
                                                              client::Fetcher& fetcher,
                                                              const client::Fetched* fetched);

}  // namespace dlog::cli
