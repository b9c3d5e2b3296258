/// The `TableReader` of keyed tables, which finds rows in their row stores by offset.
#pragma once

#include <memory>

#include "search/table_reader.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Each of `columns` must have a `keyed_column_place`.
[[nodiscard]] std::unique_ptr<TableReader> open_keyed_reader(duckdb::ClientContext& context,
                                                             const KeyedScanData& scan,
                                                             const ScanColumns& columns);

}  // namespace dlog::duck
