/// Maps the columns of column files to an Iceberg schema.
#pragma once

#include <cstdint>
#include <vector>

#include "columnstore/column_layout.h"
#include "iceberg/schema.h"

namespace dlog::duck {

/// Returns false for types that Iceberg or its readers do not support (docs/iceberg.md).
[[nodiscard]] bool fits_iceberg(const duckdb::LogicalType& type);

/// Omits the columns of unsupported types. `columns_hash` is `FileName::columns` of the files.
[[nodiscard]] iceberg::Schema iceberg_schema(const std::vector<FileColumn>& columns,
                                             std::uint32_t columns_hash);

}  // namespace dlog::duck
