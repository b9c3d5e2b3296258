/// Makes a plan read cached values in place of the path expressions above a keyed table's scan.
#pragma once

#include <span>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Replaces each cached path expression of the placeholder `scan` by `dlog_cached_path`, and adds
/// that function's arguments to the scan. DuckDB's optimizer then removes the document's column,
/// unless the statement needs it otherwise. For `above`, see `SearchPasses`.
void use_cached_paths(duckdb::ClientContext& context, duckdb::LogicalGet& scan,
                      std::span<duckdb::LogicalOperator* const> above);

/// Replaces the lateral join in `FROM orders, jsonb_array_elements(doc->'items')` by an UNNEST
/// operator, whose element paths can be cached. DuckDB would group and join the rows by their
/// documents. Call it before the placeholder scans are replaced.
void unnest_lateral_paths(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
