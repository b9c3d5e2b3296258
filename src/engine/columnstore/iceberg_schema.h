/// The columns of column files as those of an Iceberg table.
#pragma once

#include <cstdint>
#include <vector>

#include "columnstore/column_layout.h"
#include "iceberg/schema.h"

namespace dlog::duck {

/// False for the types that Iceberg or its readers lack (docs/iceberg.md).
[[nodiscard]] bool fits_iceberg(const duckdb::LogicalType& type);

/// Leaves out the columns that do not fit.
/// `columns_hash` is `FileName::columns` of the files.
[[nodiscard]] iceberg::Schema iceberg_schema(const std::vector<FileColumn>& columns,
                                             std::uint32_t columns_hash);

}  // namespace dlog::duck
