/// Encryption of the files into which DuckDB writes what does not fit into memory.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// To be called before the first statement. The key is drawn anew for each database and is in its
/// memory only: whatever a process that was killed leaves in its files, nobody can read.
void encrypt_spill_files(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
