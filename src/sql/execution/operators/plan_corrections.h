/// The rewrites that give the expressions of a bound plan PostgreSQL's semantics.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Call it after `apply_char_padding`, and before the plan is optimized. Throws if the plan has an
/// invalid literal or an unsupported aggregate.
void correct_expressions(duckdb::Binder& binder, duckdb::LogicalOperator& plan);

/// Works around wrong results of DuckDB 1.5's optimizer and operators. The scans must be final.
void correct_operators(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
