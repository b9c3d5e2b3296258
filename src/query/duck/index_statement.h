/// Runs CREATE INDEX and DROP INDEX, which change the topic's setting `indexes` and nothing else.
#pragma once

#include <memory>
#include <string>

#include <duckdb/parser/statement/call_statement.hpp>

#include "duck/duckdb.h"
#include "engine/engine.h"

namespace dlog::duck {

class DuckSession;

/// Null if the text is another statement, or one about a temporary table. Throws.
std::unique_ptr<engine::Statement> prepare_index_statement(DuckSession& session,
                                                           const std::string& text);
/// Null unless it is a CALL of cypher() with such a command.
std::unique_ptr<engine::Statement> prepare_index_statement(DuckSession& session,
                                                           const duckdb::CallStatement& statement);

/// Drops the indexes that have the column, as PostgreSQL does when the column is dropped. Throws.
void drop_indexes_of(engine::Log& log, const std::string& table, const std::string& column);

}  // namespace dlog::duck
