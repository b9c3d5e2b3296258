/// Finds out whether a log has newer records than its remote segment list at the same offsets.
#pragma once

#include "partition/partition.h"
#include "port/task.h"
#include "tiers/node/manager/context.h"

namespace dlog::tiermanager {

/// True if the local records before `end` may have been appended after an unclean recovery that the
/// list does not reflect yet. The list must then neither replace nor delete them.
///
/// That takes two recoveries, so the store is read only if the partition has had two. `end` is at
/// most the log end offset, and at most the end of the list.
[[nodiscard]] port::Task<Result<bool>> has_reused_offsets(Context* context,
                                                          partition::PartitionPtr log,
                                                          tiercoordinator::ListPtr list,
                                                          Offset end);

}  // namespace dlog::tiermanager
