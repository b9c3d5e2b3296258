/// Keeps single calls of DuckDB's functions from holding a thread or the memory for long, and from
/// overflowing the stack, which would end the process.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// From now on each call of a scalar function first looks whether its statement was cancelled.
/// Functions whose work or result can be many times as large as their arguments refuse what is too
/// much (54000, 53200). To be called once all functions are there, and before there are sessions.
void watch_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
