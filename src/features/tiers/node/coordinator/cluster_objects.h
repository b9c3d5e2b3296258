/// The objects under "clusters/CLUSTER/", which concern the whole cluster. They reveal a copy of
/// its data directories, and record the lists that were purged. Format:
/// docs/formats/tiered-storage.md.
#pragma once

#include <optional>
#include <string>

#include "objects/store.h"
#include "port/task.h"
#include "tiers/manifest.h"

namespace dlog::node {
struct Core;
}

namespace dlog::tiercoordinator {

/// Returns the error message for the object `name`, which shows that two clusters share a prefix.
[[nodiscard]] std::string conflict_text(const objects::Store& store, const std::string& name);
/// Stops the deletions of the cluster and its copies, until the operator deletes the object.
[[nodiscard]] port::Task<objects::Result<void>> write_conflict(objects::Store* store,
                                                               std::string cluster_id,
                                                               std::string reason);
/// Fails if that object exists. Call it before deleting anything that a list may refer to.
[[nodiscard]] port::Task<objects::Result<void>> check_no_conflict(objects::Store* store,
                                                                  std::string cluster_id);

/// Makes `own` the newest registration of this node id. If another process has registered since the
/// last call, two nodes are running with one identity, and it records a conflict. Returns the error
/// message if there is a conflict, or an empty string. `own` is unset at the first call.
[[nodiscard]] port::Task<objects::Result<std::string>> register_node(
    node::Core* core, objects::Store* store, std::optional<tiers::ManifestVersion>* own);

/// Tells `SegmentLists::sweep` that no object of the claims up to `claim` is needed any more.
[[nodiscard]] port::Task<objects::Result<void>> note_purge(objects::Store* store,
                                                           tiers::Owner owner, tiers::ClaimId claim,
                                                           Timestamp now);

}  // namespace dlog::tiercoordinator
