/// Tracks which items of a target's state were copied from a source, so that a deletion at the
/// source removes the copy and nothing that the target's administrators have created.
///
/// An item is a credential, an ACL, a role, a role membership, a quota value, or a setting of a
/// group, a subscription or a tenant.
#pragma once

#include <map>
#include <string>

#include "transfer/cluster_state.h"

namespace dlog::transfer {

/// Maps the id of each item that may have been copied to whether it is *confirmed*: the target is
/// known to have had it. An id (docs/formats/mirror-journal.md) depends on no value or secret.
using Inventory = std::map<std::string, bool>;

/// Adds the items of `source`, confirms those that `target` has, and drops those that neither has.
/// If a field of `target` could not be read, the inventory keeps all items of that kind.
[[nodiscard]] Inventory reconcile(Inventory inventory, ClusterState source, ClusterState target);

/// Returns `target` without the items that the inventory lacks.
[[nodiscard]] ClusterState copied_part(ClusterState target, const Inventory& inventory);

}  // namespace dlog::transfer
