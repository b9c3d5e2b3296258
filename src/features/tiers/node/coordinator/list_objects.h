/// Reads and writes the pages and manifests of remote segment lists. It needs no node.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "objects/store.h"
#include "port/task.h"
#include "tiers/manifest.h"

namespace dlog::tiercoordinator {

/// The newest valid manifest under a prefix.
template <class Manifest>
struct Newest {
    std::optional<Manifest> manifest = {};  ///< Unset if there is no valid one.
    std::string name = {};
    tiers::ManifestVersion version = {};
    /// The names of newer manifests that were skipped, because they are partly written or corrupt.
    std::vector<std::string> skipped = {};
    std::vector<tiers::ManifestVersion> listed = {};  ///< All versions, newest first.
};

/// Both list the manifests again if a writer removes one meanwhile. They fail if the store does,
/// and with kInvalid for an intact manifest that this version cannot read. Errors name the object.
[[nodiscard]] port::Task<objects::Result<Newest<tiers::PartitionManifest>>> read_partition_manifest(
    objects::Store* store, tiers::Owner owner);
[[nodiscard]] port::Task<objects::Result<Newest<tiers::TopicManifest>>> read_topic_manifest(
    objects::Store* store, std::string cluster_id, TopicId topic);

/// Returns the entries within `page.extent`. Fails with kInvalid if the object is corrupt. After
/// kNotFound, read the list again: a newer page may have replaced this one.
[[nodiscard]] port::Task<objects::Result<std::vector<tiers::RemoteSegment>>> read_page(
    objects::Store* store, tiers::Owner owner, tiers::ListPage page);

/// Returns the versions of the manifests or pages under `prefix`, newest first.
[[nodiscard]] port::Task<objects::Result<std::vector<tiers::ManifestVersion>>> list_versions(
    objects::Store* store, std::string prefix);

/// Returns an error message if one of the partition's manifests is newer than its committed list,
/// which must have been read after them. Returns an empty string otherwise.
[[nodiscard]] std::string newer_manifest_error(const objects::Store& store,
                                               const tiers::Owner& owner,
                                               const tiers::SegmentList& list,
                                               const std::vector<tiers::ManifestVersion>& versions);

/// A pin, "pins/CLUSTER/TOPIC-ID/PARTITION/END.HOLDER", stops the partition's cluster from deleting
/// the remote segments that begin before END, because the cluster HOLDER has recovered them.
inline constexpr std::string_view kPinsPrefix = "pins/";
[[nodiscard]] port::Task<objects::Result<void>> write_pin(objects::Store* store, tiers::Owner owner,
                                                          Offset end, std::string holder);
/// Returns the highest END of the partition's pins, or 0.
[[nodiscard]] port::Task<objects::Result<Offset>> read_pinned_end(objects::Store* store,
                                                                  tiers::Owner owner);

}  // namespace dlog::tiercoordinator
