/// Runs Cypher's index commands. The SQL commands are in the `ddl` module.
#pragma once

#include <memory>

#include <duckdb/parser/statement/call_statement.hpp>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "session/session.h"

namespace dlog::duck {

class DuckSession;

/// Returns null unless the statement is a CALL of cypher() with CREATE INDEX or DROP INDEX.
std::unique_ptr<contract::Statement> prepare_index_statement(DuckSession& session,
                                                             const duckdb::CallStatement& statement,
                                                             const ClientSql& sql);

}  // namespace dlog::duck
