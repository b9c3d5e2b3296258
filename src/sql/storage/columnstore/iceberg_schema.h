/// Maps the columns of column files to an Iceberg schema.
#pragma once

#include <cstdint>
#include <vector>

#include "columnstore/column_layout.h"
#include "iceberg/schema.h"

namespace dlog::duck {

/// Omits the columns whose stored types Iceberg or its readers do not support; `export_columns`
/// returns none of them. `columns_hash` is `FileName::columns` of the files.
[[nodiscard]] iceberg::Schema iceberg_schema(const std::vector<FileColumn>& columns,
                                             std::uint32_t columns_hash);

}  // namespace dlog::duck
