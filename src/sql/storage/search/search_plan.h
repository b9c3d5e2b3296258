/// The plan rewrites that use `fulltext` and `hnsw` indexes, and give `bm25` its statistics.
#pragma once

#include "operators/keyed_scan.h"

namespace dlog::duck {

/// Returns the passes for `register_keyed_tables`. `is_live` recognizes the log of a live query's
/// session. Such a query uses no index, because its incremental refresh needs exact results.
[[nodiscard]] SearchPasses search_passes(std::function<bool(contract::Log&)> is_live);

}  // namespace dlog::duck
