/// Retries statements after write conflicts.
#pragma once

#include <functional>
#include <optional>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Calls `once` until it succeeds. Outside a transaction, retries after a write conflict, and
/// retries once if a row store's file is unreadable, since the topic still has the rows. Throws any
/// other error.
void run_until_done(DuckSession& session,
                    const std::function<std::optional<duckdb::ErrorData>()>& once);

/// Calls `body` in the session's transaction. If none is open, wraps it in a new transaction and
/// retries as `run_until_done` does.
void run_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Like `run_in_transaction`, for a read-only body. It avoids BEGIN and COMMIT, each of which
/// DuckDB plans as a statement.
void read_in_transaction(DuckSession& session, const std::function<void()>& body);

/// Calls `write` until it returns true; false means a write conflict. Throws 40001 after too many
/// conflicts.
void repeat_until_written(duckdb::ClientContext& context, const std::function<bool()>& write);

}  // namespace dlog::duck
