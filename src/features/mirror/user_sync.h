/// Copies users, ACLs, roles, quotas and signing keys, and their deletions.
///
/// The target stores an inventory (transfer/inventory.h) for each source. An update has these
/// steps:
///
/// 1. Load the inventory, and then read the source. In the other order, an item that another
///    process copies in between would look deleted. Fail if a failover has paused the inventory.
/// 2. After a failover, the source has an inventory from the opposite direction. Merge its
///    confirmed items once, so that a failback removes what was deleted since the failover.
/// 3. Fail if the inventory has changed, because the source may have responded after a failover.
/// 4. Add the source's items to the inventory, and store it. It thus has every item that may have
///    reached the target, wherever the mirror is killed.
/// 5. Apply the source's state, and remove the inventory's items that the source lacks.
/// 6. Store the inventory again, to confirm the new items and drop the removed ones.
#pragma once

#include <string>

#include "mirror/partition_copy.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "transfer/results.h"

namespace dlog::mirror {

/// Runs one update, and returns warnings about what was not copied. Applies nothing once `stopping`
/// is raised. Safe to retry, and to run in several processes.
[[nodiscard]] port::Task<Result<transfer::Notes>> sync_users(Link* link, std::string source_cluster,
                                                             const port::StopSignal* stopping);

/// Pauses or resumes the updates from `source_cluster` to `target`. Does nothing if `target` has no
/// inventory. Needs the alter privilege on the cluster. No retry starts after a few seconds.
[[nodiscard]] port::Task<Result<void>> set_user_sync_paused(client::Cluster& target,
                                                            std::string source_cluster,
                                                            bool is_paused);

}  // namespace dlog::mirror
