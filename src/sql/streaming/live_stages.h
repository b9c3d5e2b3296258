/// Splits a query into two stages, so that a view can store more than it shows.
///
/// 1. Descend from the outermost SELECT to the innermost one that is not plain.
/// 2. If it aggregates, the first stage computes all of its groups and their aggregates. If it
///    keeps the first rows of an order (LIMIT, DISTINCT ON or a bound on row_number()), the first
///    stage selects the candidates for them (`live_ranking.h`).
/// 3. The second stage is the query with that SELECT rewritten to read the first stage's rows, the
///    *state*. It applies HAVING, window functions, LIMIT and all enclosing queries.
#pragma once

#include <cstddef>
#include <optional>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"
#include "session/windows.h"
#include "statements/live/definition.h"
#include "streaming/live_ranking.h"

namespace dlog::duck {

struct Stages {
    /// With EMIT FINAL, its last column is the end of the group's window in microseconds.
    QueryTree first;
    std::optional<Window> window = {};
    std::optional<Ranking> ranking = {};
    /// The number of leading columns that identify a row of the state.
    std::size_t key_count = 0;
    /// The types in which the second stage reads the first one's columns. JSON is stored as text,
    /// because a record cannot distinguish JSON null from SQL NULL.
    duckdb::vector<duckdb::LogicalType> types = {};
    QueryTree second = nullptr;
};

/// `query` must come from `inline_subqueries`. Returns nullopt if it has neither form, or throws.
std::optional<Stages> split_stages(LiveSession& session, QueryTree query,
                                   const live::Definition& definition);

/// Returns the second stage with `rows` as the state. Their first columns are cast to `types`.
QueryTree reading_state(const duckdb::QueryNode& second, QueryTree rows,
                        const duckdb::vector<duckdb::LogicalType>& types);

/// Appends the state's keys to the columns of a second stage that has no aggregates. Returns false
/// if one of its rows does not come from exactly one row of the state.
bool pass_state_keys(duckdb::SelectNode& second, std::size_t key_count);
/// Whether the SELECT, or one of the subqueries that are its FROM, has LIMIT or OFFSET.
bool has_limit_at_any_level(const duckdb::SelectNode& second);

}  // namespace dlog::duck
