/// Enforces CHECK, UNIQUE and REFERENCES on the rows that SQL writes. The checks are queries that
/// run after the statement, in its transaction. `conflict_table.h` keeps concurrent transactions
/// from invalidating them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Calls `write`, which must run the statement to completion, then runs the referential actions and
/// checks of the affected constraints. Throws on a violation. While writes are held, it leaves that
/// to an enclosing `write_rows_checked`.
void write_checked(DuckSession& session, const duckdb::SQLStatement& statement,
                   const std::function<void()>& write);

/// Like `write_checked`, for a write that is not an SQL statement. It must pass its rows to a
/// `RowCollector`. Call it within a statement of the session's transaction.
void write_rows_checked(DuckSession& session, const std::function<void()>& write,
                        bool has_conflict_clause = false);

/// A COPY consists of many partial writes, and a row may refer to one of a later write. So they
/// leave the foreign keys from a table to itself to `check_partial_writes`, or else to COMMIT.
void set_partial_write(DuckSession& session, bool is_partial);
/// Throws on a violation.
void check_partial_writes(DuckSession& session);

/// SET CONSTRAINTS. An empty `names` means ALL. Throws if a check that is no longer deferred fails.
void defer_constraints(DuckSession& session, const std::vector<std::string>& names,
                       bool is_deferred);
/// Runs all deferred checks now. Throws on a violation.
void check_deferred(DuckSession& session);

}  // namespace dlog::duck
