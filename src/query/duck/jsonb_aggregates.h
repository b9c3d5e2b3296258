/// Aggregates that compare their input, for types that contain JSONB. DuckDB's would compare texts.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Makes min(), max(), mode() and percentile_disc() compare by sort keys. Within a transaction.
void define_jsonb_aggregates(duckdb::ClientContext& context);

/// Makes count(DISTINCT) count sort keys. Throws if a group's sort key would be output as its
/// value.
void correct_jsonb_aggregates(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
