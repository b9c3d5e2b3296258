/// One user writes a view, and others run it with their own privileges. So it must have no side
/// effects. A check of the finished plan would come too late, because binding already evaluates
/// expressions such as the arguments of table functions. Instead:
///
/// 1. The view's catalog entry has the query `SELECT * FROM dlog_view()`, with the real query
///    attached to that call.
/// 2. When DuckDB binds the call, `forbid_side_effects` and `limit_to_authors` are applied to the
///    binder of that SELECT.
/// 3. The real query replaces the call. Its subqueries, macros and views inherit the restriction,
///    and the reader's own statement does not.
#pragma once

#include <string>

#include <duckdb/main/external_dependencies.hpp>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "schema/authors.h"
#include "translate/postgres_sql.h"
#include "translate/scopes/present_names.h"

namespace dlog::duck {

/// Finds the topics that the session's statements see now.
FindTopic topics_of(duckdb::ClientContext& context);

/// Returns the query for the view's catalog entry, or null if its text is not one SELECT. Throws
/// if parsing it would take too long.
duckdb::unique_ptr<duckdb::SelectStatement> guarded_query(const contract::Topic& view);

inline constexpr const char* kViewFunction = "dlog_view";

/// The real query, which is attached to the call under the name `kViewFunction`.
struct ParsedView : duckdb::DependencyItem {
    explicit ParsedView(const contract::Topic& view);

    std::string name;
    schema::Authors authors;
    PostgresSql sql;
    duckdb::unique_ptr<duckdb::SelectStatement> query;
};

}  // namespace dlog::duck
