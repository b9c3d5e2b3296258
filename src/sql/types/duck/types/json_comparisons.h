/// Rejects the comparisons of JSON values for which DuckDB returns wrong results. PostgreSQL has no
/// such operators either.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rejects comparisons of JSON or JSONB with an exact number. DuckDB would round the JSON value to
/// the number's type, so that `4.4 > 4` is false.
void add_json_number_check(duckdb::ClientContext& context);

/// Rejects `<`, BETWEEN, min(), max() and the like for JSON, which DuckDB would compare as text,
/// and any order of ranges and geometric values.
/// Makes every ORDER BY sort it by value, as JSONB.
void correct_json_order(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
