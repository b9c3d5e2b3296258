/// SQL functions that return a row as a JSON object, for key-value access to tables.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers `dlog_row(r, _rest)`, where `r` names a table with a PRIMARY KEY. It returns the row
/// as a JSON object, including the key columns and the undeclared members. Also registers
/// `dlog_has_undeclared(r, _value)`, which returns whether a record has undeclared members at any
/// depth.
void add_row_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
