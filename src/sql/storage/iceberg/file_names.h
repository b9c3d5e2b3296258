/// Names of the metadata files that expose a topic's column files as an Iceberg table. They are in
/// the same directory as the column files, and start with the topic id and a dot.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// The immutable files of one snapshot.
struct SnapshotNames {
    std::string manifest;
    std::string manifest_list;
    /// The table metadata as of this snapshot.
    std::string metadata;
};
[[nodiscard]] SnapshotNames snapshot_names(std::string_view topic_id, std::int64_t snapshot_id);
[[nodiscard]] bool is_snapshot_name(std::string_view name);

/// The file that holds the table's catalog response (`loaded_table_json`). Each snapshot replaces
/// it.
[[nodiscard]] std::string catalog_entry_name(std::string_view topic_id);
[[nodiscard]] bool is_catalog_entry_name(std::string_view name);

}  // namespace dlog::iceberg
