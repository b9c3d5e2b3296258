/// COPY t [(columns)] FROM STDIN (FORMAT parquet).
#pragma once

#include <memory>
#include <string>

#include "duck/duckdb.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Returns null unless `text` is an `contract::parquet_import_text`, whose header says how the
/// statement runs. Throws DuckDB's exceptions.
[[nodiscard]] std::unique_ptr<contract::Statement> prepare_import(DuckSession& session,
                                                                const std::string& text);

/// Adds the table function from which an import inserts. It takes no arguments, and exists only
/// for the session whose import runs.
void add_import_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
