/// The Avro files of a snapshot: its manifests and its manifest list.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "iceberg/parquet_footer.h"
#include "iceberg/schema.h"

namespace dlog::iceberg {

/// A Parquet file of a table.
struct DataFile {
    std::string location;
    std::int64_t bytes = 0;
    Footer footer = {};
};

struct Totals {
    std::int64_t files = 0;
    std::int64_t rows = 0;
    std::int64_t bytes = 0;

    void operator+=(const Totals& more);
};
[[nodiscard]] Totals totals_of(std::span<const DataFile> files);

/// The values are those of the spec.
enum class EntryStatus : std::uint8_t { kExisting = 0, kAdded = 1, kDeleted = 2 };

/// A snapshot's id is also its sequence number.
struct ManifestEntry {
    const DataFile* file = nullptr;
    EntryStatus status = EntryStatus::kAdded;
    /// The snapshot that added the file. An entry with kAdded inherits it from the manifest list.
    std::int64_t added_in = 0;
};

/// The manifest includes min/max bounds for integer, date and timestamp columns. `root` is put
/// before each file's location.
[[nodiscard]] std::string manifest_file(const Schema& schema,
                                        std::span<const ManifestEntry> entries,
                                        const std::string& root = {});

struct Manifest {
    std::string location;
    std::int64_t bytes = 0;
    std::int64_t snapshot_id = 0;  ///< The snapshot that the manifest was written for.
    std::int64_t oldest_id = 0;    ///< The oldest snapshot that added one of its files.
    Totals added = {};
    Totals existing = {};
    Totals deleted = {};
};

[[nodiscard]] std::string manifest_list_file(std::int64_t snapshot_id,
                                             std::span<const Manifest> manifests);

}  // namespace dlog::iceberg
