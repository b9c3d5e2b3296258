/// Analyzes and rewrites the GROUP BY clause of a parsed SELECT, for statements derived from it.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// Whether the top node of the expression is a call of an aggregate function.
bool is_aggregate(duckdb::ClientContext& context, const duckdb::ParsedExpression& expression);

/// Replaces GROUP BY ALL, ordinals and aliases with expressions, so that each grouping expression
/// is valid wherever a FROM column is. Returns false for multiple grouping sets (such as ROLLUP),
/// and for a grouped SELECT with a star.
bool expand_groups(duckdb::ClientContext& context, duckdb::SelectNode& select);

/// Returns the position of the grouping expression that `part` certainly stands for. `name` can be
/// `t.name`, but not if a field such as `customer.name` is grouped as well.
std::optional<std::size_t> place_of_group(std::span<const ExpressionTree> groups,
                                          const duckdb::ParsedExpression& part);

/// Replaces the SELECT's GROUP BY clause.
void set_groups(duckdb::SelectNode& select, ExpressionTrees groups);

}  // namespace dlog::duck
