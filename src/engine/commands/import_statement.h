/// COPY t [(columns)] FROM STDIN (FORMAT parquet).
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Returns null unless `text` is a `contract::parquet_import_text`, whose header describes how the
/// statement runs. Throws DuckDB exceptions.
[[nodiscard]] std::unique_ptr<contract::Statement> prepare_import(DuckSession& session,
                                                                  const std::string& text);

/// Registers the table function that an import inserts from. It takes no arguments, and only a
/// session with a running import can call it.
void add_import_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
