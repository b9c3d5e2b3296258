/// The scan of a log that returns only the records that match a full-text query, in log order.
#pragma once

#include "duck/duckdb.h"
#include "search/searchstore/search_index.h"
#include "search/text_functions.h"

namespace dlog::duck {

/// Converts a log's scan. It then enforces the call of `matches` exactly. It searches each segment
/// only when it gets there, so its memory does not grow with the number of matches.
void use_search_scan(duckdb::LogicalGet& scan, const SearchIndex& index, const TextCall& call);

/// Statements cannot call the function. It is registered because DuckDB looks it up to copy a plan.
void add_search_scan_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
