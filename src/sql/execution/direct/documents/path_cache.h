/// Decides which path expressions are kept as columns, and keeps them with a row store's indexes.
#pragma once

#include <memory>
#include <span>

#include "direct/documents/path_expression.h"
#include "direct/documents/path_pins.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Returns the path's column for each of `views`, or null if the statement must evaluate the path
/// itself. If `is_scanned`, the call counts as a scan, and the third one builds the missing
/// columns.
[[nodiscard]] std::shared_ptr<const CachedPaths> find_cached_paths(duckdb::ClientContext& context,
                                                                   std::span<const StoreAt> views,
                                                                   const PathExpression& path,
                                                                   bool is_scanned);

}  // namespace dlog::duck
