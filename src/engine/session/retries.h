/// Statements that met another writer and run again.
#pragma once

#include <functional>
#include <optional>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Calls `once` until it returns no error. Outside of a transaction that calls it again if another
/// writer came in between, and once if a table's file could not be read: the topic has the rows.
/// Throws any other error.
void run_until_done(DuckSession& session,
                    const std::function<std::optional<duckdb::ErrorData>()>& once);

/// Calls `body` in the session's transaction. If there is none, begins one, commits it, and does so
/// again as `run_until_done` says.
void run_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Like `run_in_transaction`, for a body that changes nothing. It spares BEGIN and COMMIT, each of
/// which DuckDB plans as a statement.
void read_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Calls `write` until it returns true, which it does unless another writer came in between. Throws
/// 40001 if that happens too often.
void repeat_until_written(duckdb::ClientContext& context, const std::function<bool()>& write);

}  // namespace dlog::duck
