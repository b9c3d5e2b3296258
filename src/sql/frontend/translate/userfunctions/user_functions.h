/// Presents deployed WebAssembly functions as entries of DuckDB's catalog.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null if the user sees no such function. The entry lives until the transaction ends.
/// Throws 42501 unless the user may read the function's topic.
duckdb::CatalogEntry* find_user_function(duckdb::ClientContext& context,
                                         duckdb::SchemaCatalogEntry& schema, contract::Log& log,
                                         const std::string& name);

[[nodiscard]] bool is_user_function(const duckdb::ScalarFunction& function);
[[nodiscard]] bool is_user_function(const duckdb::CatalogEntry& entry);

/// Throws 0A000 for a call in stored SQL, which `subject` names.
[[noreturn]] void reject_user_function(const std::string& subject, const std::string& name);

}  // namespace dlog::duck
