/// Encryption at rest for the files that DuckDB opens: row stores and column files.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Makes DuckDB use `datafile::File` if the process has data keys. Call it before opening DuckDB.
void encrypt_data_files(duckdb::DBConfig& config);

}  // namespace dlog::duck
