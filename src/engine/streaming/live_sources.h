/// The tables that a plain SELECT joins, and what its conditions say about them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <duckdb/parser/tableref/basetableref.hpp>

#include "streaming/live_session.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// One table of FROM.
struct LiveSource {
    std::string alias;
    contract::TopicPtr topic;
    /// The condition of its LEFT JOIN. Null if it is joined otherwise.
    ExpressionTree outer_condition = nullptr;
    /// Not null if refreshes read only the records from some time on. It is their time.
    ExpressionTree time = nullptr;
    /// In a join of two logs: its records match only those of the other that are at most so many
    /// microseconds newer.
    std::optional<std::int64_t> reach_us = {};

    [[nodiscard]] bool is_log() const { return !topic->is_keyed(); }
};

/// Returns no sources unless FROM has only topics, with inner and left joins between them. Throws
/// 0A000 if no condition ties two logs together.
std::vector<LiveSource> read_sources(LiveSession& session, const duckdb::SelectNode& select);

/// The source by itself, for the FROM of another SELECT.
duckdb::unique_ptr<duckdb::TableRef> table_of(const LiveSource& source);
/// Calls `change` for each place in FROM where the source stands.
void change_source(duckdb::TableRef& from, const LiveSource& source,
                   const std::function<void(duckdb::BaseTableRef&)>& change);

}  // namespace dlog::duck
