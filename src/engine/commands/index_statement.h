/// Which indexes the engine can serve, and the commands of Cypher about them. Those of SQL are in
/// the room `ddl`.
#pragma once

#include <memory>

#include <duckdb/parser/statement/call_statement.hpp>

#include "duck/duckdb.h"
#include "contract/engine.h"
#include "schema/indexes.h"

namespace dlog::duck {

class DuckSession;

/// Null unless it is a CALL of cypher() with such a command.
std::unique_ptr<contract::Statement> prepare_index_statement(DuckSession& session,
                                                           const duckdb::CallStatement& statement);

/// Throws if the topic cannot have the index. Spells its columns as the topic does. Needs a
/// transaction.
void check_index(duckdb::ClientContext& context, const contract::Topic& topic, schema::Index& index);

}  // namespace dlog::duck
