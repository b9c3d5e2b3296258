/// The groups of a parsed SELECT, for statements that the engine derives from it.
#pragma once

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// Whether the expression itself is the call of an aggregate function.
bool is_aggregate(duckdb::ClientContext& context, const duckdb::ParsedExpression& expression);

/// Puts expressions in the place of GROUP BY ALL, of numbers and of aliases, so that each group
/// can stand wherever a column of FROM can. Returns false for ROLLUP and its kin, and for a SELECT
/// that groups and has a star.
bool spell_out_groups(duckdb::ClientContext& context, duckdb::SelectNode& select);

/// Makes the SELECT group by these.
void set_groups(duckdb::SelectNode& select, ExpressionTrees groups);

}  // namespace dlog::duck
