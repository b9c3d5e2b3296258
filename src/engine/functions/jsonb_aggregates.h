/// Aggregates that compare their input, for types that contain JSONB. DuckDB's would compare texts.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Distinguishes a cast that yields a sort key from one that the user wrote.
inline constexpr const char* kSortKeyAlias = "__sort_key";

/// Makes min(), max(), mode() and percentile_disc() compare by sort keys. Within a transaction.
void define_jsonb_aggregates(duckdb::ClientContext& context);

/// Makes count(DISTINCT) count sort keys. Where a group's sort key, of any type, would be output
/// as its value, outputs the value or throws.
void correct_jsonb_aggregates(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
