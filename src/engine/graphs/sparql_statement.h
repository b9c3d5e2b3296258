/// SPARQL in SQL: `FROM sparql('kb', 'SELECT ...')`, and `CALL sparql('kb', 'INSERT DATA ...')`.
#pragma once

#include <memory>

#include <duckdb/parser/statement/call_statement.hpp>

#include "duck/duckdb.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// The table function. DuckDB binds the translated query in its place.
void add_sparql_function(duckdb::DatabaseInstance& database);

/// Null if anything but `sparql` with an update is called. Throws.
std::unique_ptr<contract::Statement> prepare_sparql_update(DuckSession& session,
                                                         const duckdb::CallStatement& statement);

}  // namespace dlog::duck
