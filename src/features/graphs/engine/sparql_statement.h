/// SPARQL in SQL: `FROM sparql('kb', 'SELECT ...')`, and `CALL sparql('kb', 'INSERT DATA ...')`.
#pragma once

#include <memory>

#include <duckdb/parser/statement/call_statement.hpp>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "session/session.h"

namespace dlog::duck {

class DuckSession;

/// Registers the sparql() table function, which DuckDB replaces with the translated query at bind
/// time.
void add_sparql_function(duckdb::DatabaseInstance& database);

/// Returns null unless the statement calls `sparql` with an update. Throws on error.
std::unique_ptr<contract::Statement> prepare_sparql_update(DuckSession& session,
                                                           const duckdb::CallStatement& statement,
                                                           const ClientSql& sql);

}  // namespace dlog::duck
