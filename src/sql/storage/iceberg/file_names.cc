#include "iceberg/file_names.h"

namespace dlog::iceberg {
namespace {

constexpr std::string_view kManifest = ".manifest.avro";
constexpr std::string_view kManifestList = ".list.avro";
constexpr std::string_view kMetadata = ".metadata.json";
constexpr std::string_view kCatalogEntry = ".catalog.json";

}  // namespace

SnapshotNames snapshot_names(std::string_view topic_id, std::int64_t snapshot_id) {
    const std::string stem = std::string(topic_id) + '.' + std::to_string(snapshot_id);
    return {.manifest = stem + std::string(kManifest),
            .manifest_list = stem + std::string(kManifestList),
            .metadata = stem + std::string(kMetadata)};
}

bool is_snapshot_name(std::string_view name) {
    return name.ends_with(kManifest) || name.ends_with(kManifestList) || name.ends_with(kMetadata);
}

std::string catalog_entry_name(std::string_view topic_id) {
    return std::string(topic_id).append(kCatalogEntry);
}

bool is_catalog_entry_name(std::string_view name) {
    return name.ends_with(kCatalogEntry);
}

}  // namespace dlog::iceberg
