/// Manifests: the objects that describe topics and their remote segment lists to a reader that has
/// only the object store. Each version has a new name, and the newest valid one counts.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tiers/segment_list.h"

namespace dlog::tiers {

inline constexpr std::size_t kManifestBytesMax = 16 << 20;

/// The last part of a manifest's name, "CLAIM.SEQUENCE.RANDOM". Newer versions are greater.
struct ManifestVersion {
    ClaimId claim = {};
    std::int64_t sequence = 0;
    std::uint64_t random = 0;
    auto operator<=>(const ManifestVersion&) const = default;
};

/// Returns "CLUSTER/TOPIC-ID/PARTITION/manifests/".
[[nodiscard]] std::string partition_manifest_prefix(const Owner& owner);
/// Returns "CLUSTER/TOPIC-ID/topic/".
[[nodiscard]] std::string topic_manifest_prefix(const std::string& cluster_id, TopicId topic);
[[nodiscard]] std::string manifest_name(std::string_view prefix, const ManifestVersion& version);
/// The inverse of `manifest_name`. It also parses a page's name, whose second field is its time of
/// creation. Returns nullopt for any other name.
[[nodiscard]] std::optional<ManifestVersion> parse_manifest_name(std::string_view prefix,
                                                                 std::string_view name);

struct PartitionManifest {
    Timestamp written = {};
    SegmentList list = {};
    bool operator==(const PartitionManifest&) const = default;
};

struct TopicManifest {
    using Settings = std::map<std::string, std::string, std::less<>>;

    Timestamp written = {};
    TopicId id = {};
    /// The name that users know. For a hidden topic it is the last name or the intended one.
    std::string name = {};
    std::string first_name = {};
    std::string owner = {};  ///< A principal, such as "User:ann", or empty.
    HybridTime created_at = {};
    /// A value of metadata::Visibility: 0 visible, 1 being created, 2 dropped, 3 deleted.
    std::int8_t visibility = 0;
    std::int32_t partition_count = 0;
    std::int32_t replication_factor = 0;
    /// By partition: TRUNCATE has removed the records below. Partitions beyond its end have none.
    std::vector<Offset> start_offsets = {};
    /// The settings of the topic itself, which include its SQL definition.
    Settings settings = {};
    /// The effective value of each other topic setting that the node's settings override.
    Settings inherited = {};

    static constexpr std::int8_t kDeleted = 3;
    bool operator==(const TopicManifest&) const = default;
};

/// The checksum covers the object's `name` too, so a manifest is invalid under any other name.
[[nodiscard]] std::string encode_manifest(std::string_view name, const PartitionManifest& manifest);
[[nodiscard]] std::string encode_manifest(std::string_view name, const TopicManifest& manifest);
/// Both fail with kBadChecksum for a partly written or changed object.
[[nodiscard]] storage::Result<PartitionManifest> decode_partition_manifest(std::string_view name,
                                                                           ByteView bytes);
[[nodiscard]] storage::Result<TopicManifest> decode_topic_manifest(std::string_view name,
                                                                   ByteView bytes);

}  // namespace dlog::tiers
