/// Puts the records of a view's `tail` into its file.
#pragma once

#include <cstdint>
#include <functional>

#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Changes `base` and `hist` within the context's transaction, which sees them as `view` says. Each
/// record is decoded once and goes straight to its table, without SQL. Versions that ended before
/// the offset `first` are not kept. It calls `check` often, which may throw. Returns the number of
/// rows that `base` has then.
[[nodiscard]] std::int64_t write_merge(duckdb::ClientContext& context, const ViewState& view,
                                       std::int64_t first, const std::function<void()>& check);

}  // namespace dlog::duck
