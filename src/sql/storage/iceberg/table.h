/// The metadata of an Iceberg table that exposes a topic.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "iceberg/manifest.h"
#include "iceberg/schema.h"

namespace dlog::iceberg {

/// The key of `offsets_json` in snapshot summaries and table properties.
inline constexpr std::string_view kEndOffsets = "dlog.end-offsets";

/// Returns `{"orders":{"0":23,"1":0}}`, the format of `startingOffsets` in Spark's Kafka source.
[[nodiscard]] std::string offsets_json(std::string_view topic, std::span<const std::int64_t> ends);

struct Snapshot {
    /// The snapshot id, which is also its sequence number and its timestamp (milliseconds since
    /// 1970).
    std::int64_t id = 0;
    std::string manifest_list;
    Totals totals;
    /// The first offset of each partition that the snapshot excludes, in `offsets_json` format.
    std::string end_offsets;
    std::int32_t schema_id = 0;
    std::int64_t parent_id = 0;  ///< 0 if it has no parent.
    /// One of the spec's "append", "replace", "overwrite" and "delete".
    std::string operation = "overwrite";
    Totals added = {};
    Totals deleted = {};
};

struct Table {
    /// The first 32 hex digits of the topic id are the table's UUID.
    std::string topic_id;
    std::string location;
    /// The schemas of the snapshots.
    std::vector<Schema> schemas;
    /// Sorted by id. The last snapshot is the current one.
    std::vector<Snapshot> snapshots;
};

/// See "Table Metadata Fields" in the Iceberg spec. The Iceberg table is unpartitioned: readers
/// prune files by their column bounds.
[[nodiscard]] std::string metadata_json(const Table& table);

}  // namespace dlog::iceberg
