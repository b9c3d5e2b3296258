/// The procedures that change and read facts with their valid time:
///
///     CALL facts_transact('kb', changes)
///     CALL facts_entity('kb', subject [, at => time] [, valid_at => time])
///     CALL facts_history('kb', subject, predicate [, at => time])
///
/// Each runs ordinary SQL on the table, with the session's privileges and in its transaction.
#pragma once

#include <memory>
#include <string>

#include <duckdb/parser/statement/call_statement.hpp>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "session/session.h"

namespace dlog::duck {

class DuckSession;

/// Returns null unless the statement calls one of these procedures. Throws on error.
std::unique_ptr<contract::Statement> prepare_fact_statement(DuckSession& session,
                                                            const duckdb::CallStatement& statement,
                                                            const ClientSql& sql);

/// `facts_valid_at(periods, time)` is true if `periods` is NULL or contains `time`.
duckdb::ScalarFunction valid_at_function();

}  // namespace dlog::duck
