/// Decides which path expressions are kept as columns, and keeps them with a row store's indexes.
#pragma once

#include <cstddef>
#include <span>

#include "documents/cached_path.h"
#include "documents/path_expression.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Returns the path's column for each of `views`, or an empty list if the statement must evaluate
/// the path itself. If `is_scanned`, the call counts as a scan, and the third one builds the
/// missing columns. Their size is subtracted from `bytes_left`, which they must not exceed.
[[nodiscard]] CachedPaths find_cached_paths(duckdb::ClientContext& context,
                                            std::span<const StoreAt> views,
                                            const PathExpression& path, bool is_scanned,
                                            std::size_t& bytes_left);

}  // namespace dlog::duck
