/// Prepares a live query that has subqueries, WITH or stored views for an incremental refresh.
///
/// 1. Replace each reference to a WITH query or a stored view with a subquery.
/// 2. Find the *plain* subqueries, which only filter, join and compute columns. The result of such
///    a subquery for the new records is its new rows, so a refresh can treat the tables in it like
///    the query's own (`live_sources.h`).
/// 3. Make each plain subquery *export* the columns that identify its source records, under names
///    that the query cannot see.
///
/// No expression moves to another scope, so all names keep their meaning.
#pragma once

#include <optional>
#include <string>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"
#include "session/windows.h"
#include "translate/scopes/present_names.h"

namespace dlog::duck {

/// Finds the topics of the plan that is being made.
FindTopic topics_of(LiveSession& session);

struct InlinedQuery {
    /// Null if the query is too large, or could see the exported columns. Its time windows are not
    /// expanded yet.
    QueryTree query;
    bool has_subqueries = false;
    /// The text of the stored views in it.
    std::string views = {};
};

InlinedQuery inline_subqueries(LiveSession& session, const std::string& text);

/// Expands the query's time windows, and returns the one of its outermost SELECT.
std::optional<Window> expand_windows_in(LiveSession& session, QueryTree& query);

/// Returns the SELECT of a subquery in FROM, or null for anything else.
duckdb::SelectNode* select_in(const duckdb::TableRef& item);
/// Valid only for the subqueries of an `InlinedQuery`.
bool is_plain_subquery(const duckdb::TableRef& item);
/// The name under which a plain subquery exports a column of its FROM item `alias`.
std::string exported_name(const std::string& alias, const std::string& column);
/// Selects a column of a FROM item under the name `as`, and hides the column from the stars.
void pass_hidden_column(duckdb::SelectNode& select, const std::string& alias,
                        const std::string& column, const std::string& as);

/// Calls `visit` for each table or subquery of the joins in FROM.
void for_from_items(duckdb::TableRef& from, const std::function<void(duckdb::TableRef&)>& visit);
const std::string& alias_of_item(const duckdb::TableRef& item);

}  // namespace dlog::duck
