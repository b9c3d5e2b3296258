/// The table function through which plans read a row store's unmerged records (its `tail`).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// For each pair of arguments, `dlog_tail(partition, end, ...)` returns each key's latest record
/// before that offset, including tombstones, with the columns of `KeyedRows`. It can be bound only
/// while a keyed table's scan is being replaced.
constexpr const char* kTailFunction = "dlog_tail";

/// Call this after the disallowed functions have been removed from the catalog.
void add_tail_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
