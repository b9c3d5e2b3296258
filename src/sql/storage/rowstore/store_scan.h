/// The table function through which plans read row stores that are not just one `base`.
#pragma once

#include <cstdint>

#include "duck/duckdb.h"

namespace dlog::duck {

/// For each three arguments, `dlog_rows(partition, end, overlay, ...)` returns the rows of that
/// `StoreAt`, with the columns of `KeyedRows` except `gone`. It can be bound only while a keyed
/// table's scan is being replaced.
constexpr const char* kRowsFunction = "dlog_rows";
/// The third argument if there is no `OverlayAt::number`.
constexpr std::int64_t kNoOverlay = -1;

/// Call this after the disallowed functions have been removed from the catalog.
void add_rows_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
