/// The metadata of an Iceberg table that shows a topic.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "iceberg/manifest.h"
#include "iceberg/schema.h"

namespace dlog::iceberg {

/// The name under which a snapshot's summary and the table's properties have `offsets_json`.
inline constexpr std::string_view kEndOffsets = "dlog.end-offsets";

/// `{"orders":{"0":23,"1":0}}`, which Spark's Kafka source takes as `startingOffsets`.
[[nodiscard]] std::string offsets_json(std::string_view topic, std::span<const std::int64_t> ends);

struct Snapshot {
    /// Also its sequence number and its time, in milliseconds since 1970.
    std::int64_t id = 0;
    std::string manifest_list;
    Totals totals;
    /// As `offsets_json`: for each partition, the first offset that the snapshot does not show.
    std::string end_offsets;
};

struct Table {
    /// Its first 32 hexadecimal digits are the table's UUID.
    std::string topic_id;
    std::string location;
    Schema schema;
    /// In order of their ids. The last is the current one.
    std::vector<Snapshot> snapshots;
};

/// Iceberg's spec, "Table Metadata Fields". The table has no partitions of Iceberg's: readers skip
/// files by their bounds.
[[nodiscard]] std::string metadata_json(const Table& table);

}  // namespace dlog::iceberg
