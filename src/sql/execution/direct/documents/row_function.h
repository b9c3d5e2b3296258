/// SQL functions for key-value access to tables.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers `dlog_row(r, _rest)`, where `r` names a table with a PRIMARY KEY. It returns the row
/// as a JSON object, including the key columns and the undeclared members. Also registers
/// `dlog_has_undeclared(r, _value)`, which returns whether a record has undeclared members at any
/// depth.
///
/// For clients that lack `schema::encode_key`, `dlog_key(table, key)` returns a key as `_key` shows
/// it, and `dlog_record_key(table, key)` the bytes that its records have. Both leave an invalid key
/// as it is. They throw 42P01 for a table that the user cannot describe.
void add_row_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
