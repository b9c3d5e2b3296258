/// A row as a JSON object, for those who read tables as keys and values.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds `dlog_row(r, _rest)`, where `r` names a table with a PRIMARY KEY. Gives the row's columns
/// as its record would have them, with those of the key, and the members that no column declares.
/// `dlog_has_undeclared(r, _value)` tells whether a record has such members, at any depth.
void add_row_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
