/// A fast path for `SELECT doc FROM users WHERE doc->>'email' = $1`. The lookup in a member index
/// takes a small fraction of the time that DuckDB needs to plan the statement.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// A statement handler. It accepts a SELECT of columns and members of one table, whose only
/// condition equates a member with a literal or a parameter. It may have a constant LIMIT.
[[nodiscard]] std::unique_ptr<contract::Statement> prepare_member_statement(
    DuckSession& session, const std::string& text);

/// Registers `dlog_member_lookups()`, the number of the session's statements that took this path.
void add_member_lookups_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
