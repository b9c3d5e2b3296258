/// Finds the constructs of a query that decide how it can be refreshed.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"

namespace dlog::duck {

/// The constructs of a query, after macros and views are expanded. The first four fields exclude
/// the IN and EXISTS subqueries of WHERE, which DuckDB plans with aggregates of its own.
struct QueryContents {
    std::size_t scan_count = 0;
    std::size_t aggregate_count = 0;
    std::size_t window_count = 0;
    bool has_unnest = false;
    /// The number of subqueries in expressions.
    std::size_t subquery_count = 0;
    bool has_collation = false;
    bool has_time_window = false;
    bool is_timed = false;
    std::vector<std::string> names = {};
};

/// Throws if the query cannot be bound, or reads the catalog.
QueryContents query_contents(LiveSession& session, const duckdb::QueryNode& query);

bool has_modifier(const duckdb::QueryNode& query, duckdb::ResultModifierType type);
bool has_limit(const duckdb::QueryNode& query);
bool is_star(const duckdb::ParsedExpression& expression);
/// Whether the SELECT's list may have other positions than its columns.
bool has_star(const duckdb::SelectNode& select);
/// Whether the expression is valid in a SELECT from `from`.
bool binds_in(LiveSession& session, const duckdb::ParsedExpression& expression, TableTree from);
/// Whether the expression is an IN, ANY or EXISTS subquery.
bool is_subquery_test(const duckdb::ParsedExpression& expression);
/// Whether the SELECT can be bound alone, and has one row for each row of FROM that passes WHERE,
/// in no particular order: an enclosing `array_agg` or DISTINCT ON could depend on that.
bool is_plain_select(LiveSession& session, const duckdb::SelectNode& select);

}  // namespace dlog::duck
