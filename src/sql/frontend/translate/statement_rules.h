/// Restricts sessions to the statements and functions that read the log, change it with the user's
/// privileges, or manage session-local objects. `plan_privileges` checks the objects they access.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws 42501, 42704 or 0A000 unless this kind of statement is allowed. Forces SET to session
/// scope, because DuckDB would apply some settings globally.
void check_kind(duckdb::SQLStatement& statement);

/// Redefines type names in one DuckDB catalog; each catalog has its own. Every session must call it
/// for TEMP_CATALOG. NUMERIC is defined as in `numeric.h`. VARIANT is rejected: DuckDB converts
/// JSON to it recursively, so deep nesting would overflow the stack and crash the process.
void define_types(duckdb::ClientContext& context, const std::string& catalog);

/// Drops all functions that are not in `allow_list.h`, and the replacement scans that read files.
void drop_denied_functions(duckdb::DatabaseInstance& database);

/// Whether the system catalog has an entry of this name and type, such as the view `pg_class`.
bool is_builtin_entry(duckdb::ClientContext& context, duckdb::CatalogType type,
                      const std::string& name);

}  // namespace dlog::duck
