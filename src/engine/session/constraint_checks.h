/// Holds the rows that SQL writes to CHECK, UNIQUE and REFERENCES. The checks are queries that run
/// after the statement, in its transaction; `conflict_table.h` keeps other transactions from undoing
/// them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Calls `write`, which runs the statement to its end, and then the actions and checks of the
/// constraints that it meets. `text` is the statement's. Throws.
void write_checked(DuckSession& session, const duckdb::SQLStatement& statement,
                   const std::string& text, const std::function<void()>& write);

/// SET CONSTRAINTS. No names stand for all. Throws if a check fails that is no longer deferred.
void defer_constraints(DuckSession& session, const std::vector<std::string>& names,
                       bool is_deferred);
/// Makes all checks that wait for COMMIT. Throws.
void check_deferred(DuckSession& session);

}  // namespace dlog::duck
