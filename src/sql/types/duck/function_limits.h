/// Prevents a single call of a DuckDB function from blocking a thread for long, exhausting memory,
/// or crashing the process with a stack overflow.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Wraps every scalar function so that it first checks for cancellation. Functions whose work or
/// result can far exceed their input size also reject excessive calls (54000, 53200). Call this
/// after all functions are registered, and before the first session.
void watch_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
