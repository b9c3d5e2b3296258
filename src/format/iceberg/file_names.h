/// The names of the files that make a topic's column files an Iceberg table. All lie beside them,
/// and begin with the topic's id and a dot.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// The files of one snapshot. They never change.
struct SnapshotNames {
    std::string manifest;
    std::string manifest_list;
    /// The table's metadata from when the snapshot was the current one.
    std::string metadata;
};
[[nodiscard]] SnapshotNames snapshot_names(std::string_view topic_id, std::int64_t snapshot_id);
[[nodiscard]] bool is_snapshot_name(std::string_view name);

/// The file with the catalog's answer for the table, as `loaded_table_json`. Each snapshot replaces
/// it.
[[nodiscard]] std::string catalog_entry_name(std::string_view topic_id);
[[nodiscard]] bool is_catalog_entry_name(std::string_view name);

}  // namespace dlog::iceberg
