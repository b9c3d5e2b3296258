/// Analyzes the tables that a SELECT joins, also in plain subqueries and in IN and EXISTS, and
/// their join conditions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <duckdb/parser/tableref/basetableref.hpp>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"

namespace dlog::duck {

/// One table of FROM, or of a subquery in WHERE.
struct LiveSource {
    std::string alias;
    contract::TopicPtr topic;
    /// The aliases of the plain subqueries that contain it, from the outermost one.
    std::vector<std::string> path = {};
    duckdb::vector<std::string> column_aliases = {};
    /// For the table of an IN or EXISTS subquery: the position of that among those of its WHERE.
    std::optional<std::size_t> test = {};
    /// Set if the table is in such a subquery, or on the right of a LEFT JOIN, where a new row can
    /// retract result rows. It is an IN or EXISTS over the table, which is false for the rows that
    /// the table does not affect. It belongs to the SELECT `outer_depth` subqueries deep.
    ExpressionTree outer_condition = nullptr;
    std::size_t outer_depth = 0;
    /// The expression for the records' event time. Set only if refreshes skip the records before
    /// some time.
    ExpressionTree time = nullptr;
    /// In an interval join of two streams: a record of this stream matches only records of the
    /// other that are at most this many microseconds newer.
    std::optional<std::int64_t> reach_us = {};
    /// Like `time` and `reach_us` of an interval join, which may also be a LEFT JOIN.
    ExpressionTree pair_time = nullptr;
    std::optional<std::int64_t> pair_reach_us = {};

    [[nodiscard]] bool is_log() const { return !topic->is_keyed(); }
};

/// Returns no sources unless FROM has only topics, with inner and left joins between them. Throws
/// 0A000 if two logs have no join condition. With `is_inlined`, the SELECT comes from
/// `inline_subqueries`, and may have plain subqueries.
std::vector<LiveSource> read_sources(LiveSession& session, const duckdb::SelectNode& select,
                                     bool is_inlined);

/// Returns a reference to one of the source's record columns, such as `_offset`.
ExpressionTree column_of_source(const LiveSource& source, const std::string& column);
/// Rewrites an expression over FROM as one over `table_of(source)`. Null if that is not possible.
/// It is NULL where it would fail, because it also sees the records that the query excludes.
ExpressionTree over_source(LiveSession& session, const duckdb::SelectNode& select,
                           const LiveSource& source, const duckdb::ParsedExpression& expression);

/// Returns a reference to the source alone, for the FROM of another SELECT.
duckdb::unique_ptr<duckdb::TableRef> table_of(const LiveSource& source);
/// Calls `change` for each occurrence of the source in the SELECT.
void change_source(duckdb::SelectNode& select, const LiveSource& source,
                   const std::function<void(duckdb::BaseTableRef&)>& change);
/// Restricts the SELECT to the rows that the rows of one of these tables affect, if they take the
/// place of a source that has an `outer_condition`.
void keep_affected(duckdb::SelectNode& select, const LiveSource& source,
                   const std::vector<std::string>& tables);

}  // namespace dlog::duck
