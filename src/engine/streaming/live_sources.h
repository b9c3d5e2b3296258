/// Analyzes the tables that a plain SELECT joins, and their join conditions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <duckdb/parser/tableref/basetableref.hpp>

#include "duck/sql_trees.h"
#include "streaming/live_session.h"

namespace dlog::duck {

/// One table of FROM.
struct LiveSource {
    std::string alias;
    contract::TopicPtr topic;
    /// The ON condition if the table is on the right of a LEFT JOIN, else null.
    ExpressionTree outer_condition = nullptr;
    /// The expression for the records' event time. Set only if refreshes skip the records before
    /// some time.
    ExpressionTree time = nullptr;
    /// In an interval join of two streams: a record of this stream matches only records of the
    /// other that are at most this many microseconds newer.
    std::optional<std::int64_t> reach_us = {};

    [[nodiscard]] bool is_log() const { return !topic->is_keyed(); }
};

/// Returns no sources unless FROM has only topics, with inner and left joins between them. Throws
/// 0A000 if two logs have no join condition.
std::vector<LiveSource> read_sources(LiveSession& session, const duckdb::SelectNode& select);

/// Returns a reference to the source alone, for the FROM of another SELECT.
duckdb::unique_ptr<duckdb::TableRef> table_of(const LiveSource& source);
/// Calls `change` for each occurrence of the source in FROM.
void change_source(duckdb::TableRef& from, const LiveSource& source,
                   const std::function<void(duckdb::BaseTableRef&)>& change);

}  // namespace dlog::duck
