/// The table function through which plans read a row store's unmerged records (its `tail`).
#pragma once

#include <cstdint>

#include "duck/duckdb.h"

namespace dlog::duck {

/// For each three arguments, `dlog_tail(partition, end, overlay, ...)` returns the records in
/// memory that are a key's row or tombstone, with the columns of `KeyedRows`. The arguments
/// identify a `StoreAt`. It can be bound only while a keyed table's scan is being replaced.
constexpr const char* kTailFunction = "dlog_tail";
/// The third argument if there is no `OverlayAt::number`.
constexpr std::int64_t kNoOverlay = -1;

/// Call this after the disallowed functions have been removed from the catalog.
void add_tail_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
