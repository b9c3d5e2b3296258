/// Merges the records of a row store's `tail` into its file.
#pragma once

#include <cstdint>
#include <functional>

#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Updates `base` and `hist` in the context's transaction, whose snapshot must match `view`. Each
/// record is decoded once and appended directly, without SQL. Versions superseded before the offset
/// `first` are dropped. Calls `check` often, which may throw to cancel. Returns the new row count
/// of `base`.
[[nodiscard]] std::int64_t write_merge(duckdb::ClientContext& context, const StoreState& view,
                                       std::int64_t first, const std::function<void()>& check);

}  // namespace dlog::duck
