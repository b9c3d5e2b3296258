/// Runs a client's statement: restarts it if it is stale, and retries it after a write conflict.
#pragma once

#include <functional>
#include <optional>

#include "duck/duckdb.h"
#include "tables/transaction.h"

namespace dlog::duck {

class DuckSession;

/// Calls `once` until it succeeds, and acquires its locks. Outside a transaction, also retries
/// after a write conflict, and once if a row store's file is unreadable, since the topic still has
/// the rows. Throws any other error. Within another statement, calls `once` only once.
void run_until_done(DuckSession& session,
                    const std::function<std::optional<duckdb::ErrorData>()>& once);

/// Calls `body` as one statement of the session's transaction. If none is open, wraps it in a new
/// transaction. Repeats it as `run_until_done` does.
void run_in_block(DuckSession& session, StatementKind kind, const std::function<void()>& body);
/// Calls `run_in_block` for `StatementKind::kComposite`.
void run_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Like `run_in_transaction`, for a read-only body, which needs no commit.
void read_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Calls `write` until it returns true; false means a write conflict. Throws 40001 after too many
/// conflicts.
void repeat_until_written(duckdb::ClientContext& context, const std::function<bool()>& write);

}  // namespace dlog::duck
