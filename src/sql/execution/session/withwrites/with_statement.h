/// Statements with writes inside WITH (PostgreSQL 15 §7.8.4). Each WITH query and the main
/// statement is a part, which is prepared as a statement of its own. An execution is one statement
/// of the session's transaction:
///
/// 1. Give row ids to the tables that need them.
/// 2. Run the WITH queries in order, and keep their rows. Later parts read those through the table
///    function `dlog_with_rows`. All writes are held, so every part sees the same tables.
/// 3. Run the main statement, and buffer its result.
/// 4. Apply the writes in order. Then run the referential actions and check the constraints.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "pgcatalog/engine/namespaces/client_names.h"
#include "statements/parser/commands.h"

namespace dlog::duck {

class DuckSession;

/// Throws.
std::unique_ptr<contract::Statement> prepare_with_writes(DuckSession& session,
                                                         const parser::WithWrites& clause,
                                                         const ClientSql& sql);

void add_with_rows_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
