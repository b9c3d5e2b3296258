/// Translates the clauses of PostgreSQL that DuckDB lacks or reads differently.
#pragma once

#include <cstddef>

#include <duckdb/parser/expression/window_expression.hpp>
#include <duckdb/parser/statement/update_statement.hpp>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// Replaces the placeholder of FETCH FIRST ... WITH TIES by a condition on `rank()`. Call it after
/// the query's expressions have been translated.
void translate_ties(duckdb::QueryNode& query);

/// DuckDB's parser assigns the whole subquery of `SET (a, b) = (SELECT ...)` to each column. This
/// makes each copy return that column's output.
void split_row_assignments(duckdb::UpdateSetInfo& assigned);

/// Translates `rank(value) WITHIN GROUP (ORDER BY key)` and the other hypothetical-set aggregates
/// (PostgreSQL 15 §9.21) to counts. Returns the growth factor, or 0 for any other expression.
std::size_t translate_hypothetical_set(ExpressionTree& expression);

/// Checks the frame of a window, and types the quoted offsets of RANGE.
void translate_frame(duckdb::WindowExpression& call);

}  // namespace dlog::duck
