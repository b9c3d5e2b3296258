/// Reads and writes the pages and manifests of remote segment lists. It needs no node.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "objects/store.h"
#include "port/task.h"
#include "tier/manifest.h"

namespace dlog::tiercoordinator {

/// The newest valid manifest under a prefix.
template <class Manifest>
struct Newest {
    std::optional<Manifest> manifest = {};  ///< Unset if there is no valid one.
    std::string name = {};
    tier::ManifestVersion version = {};
    /// The names of newer manifests that were skipped, because they are partly written or corrupt.
    std::vector<std::string> skipped = {};
};

/// Both list the manifests again if a writer removes one meanwhile. They fail if the store does,
/// and with kInvalid for an intact manifest that this version cannot read. Errors name the object.
[[nodiscard]] port::Task<objects::Result<Newest<tier::PartitionManifest>>> read_partition_manifest(
    objects::Store* store, tier::Owner owner);
[[nodiscard]] port::Task<objects::Result<Newest<tier::TopicManifest>>> read_topic_manifest(
    objects::Store* store, std::string cluster_id, TopicId topic);

/// Returns the entries within `page.extent`. Fails with kInvalid if the object is corrupt. After
/// kNotFound, read the list again: a newer page may have replaced this one.
[[nodiscard]] port::Task<objects::Result<std::vector<tier::RemoteSegment>>> read_page(
    objects::Store* store, tier::Owner owner, tier::ListPage page);

/// Returns the versions of the manifests or pages under `prefix`, newest first.
[[nodiscard]] port::Task<objects::Result<std::vector<tier::ManifestVersion>>> list_versions(
    objects::Store* store, std::string prefix);

}  // namespace dlog::tiercoordinator
