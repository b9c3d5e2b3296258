/// Encrypts the temporary files to which DuckDB spills data that does not fit in memory.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Call before the first statement. Each database gets a random key that exists only in memory, so
/// the spill files that a killed process leaves are unreadable.
void encrypt_spill_files(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
