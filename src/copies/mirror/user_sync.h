/// Copies users, ACLs, roles, quotas and signing keys, and their deletions.
///
/// The target stores an inventory (transfer/inventory.h) for each source. An update has three
/// steps:
///
/// 1. Add the source's items to the stored inventory. It thus has every item that may have reached
///    the target, wherever the mirror is killed.
/// 2. Apply the source's state, and remove the inventory's items that the source lacks.
/// 3. Repeat step 1, which now confirms the new items and drops the removed ones.
///
/// After a failover, the source has an inventory from the opposite direction. Its confirmed items
/// were in both clusters, so step 1 merges them once. Otherwise a failback would keep a privilege
/// that was revoked since the failover.
#pragma once

#include <string>

#include "mirror/partition_copy.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "transfer/results.h"

namespace dlog::mirror {

/// Belongs to one core. Calls must not overlap, but several processes may share an inventory.
class UserSync {
  public:
    UserSync(Link& link, const port::StopSignal& stopping) : link_(link), stopping_(stopping) {}

    /// Returns warnings about what was not copied. Safe to retry.
    [[nodiscard]] port::Task<Result<transfer::Notes>> update();

  private:
    Link& link_;
    const port::StopSignal& stopping_;
    /// The source's state and its copy, if step 2 has found nothing to do for them.
    std::string applied_json_;
};

}  // namespace dlog::mirror
