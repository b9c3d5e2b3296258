/// The two Avro files of a snapshot: the manifest and the manifest list.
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
};
[[nodiscard]] Totals totals_of(std::span<const DataFile> files);

/// The manifest includes min/max bounds for integer, date and timestamp columns.
[[nodiscard]] std::string manifest_file(const Schema& schema, std::span<const DataFile> files);

struct Manifest {
    std::string location;
    std::int64_t bytes = 0;
    Totals totals;
};

/// The snapshot's id is also its sequence number.
[[nodiscard]] std::string manifest_list_file(std::int64_t snapshot_id, const Manifest& manifest);

}  // namespace dlog::iceberg
