/// Which kinds of statements sessions have, and which functions: those that read the log, change it
/// as their user may, and keep entries of the session's own. `plan_privileges` judges what they touch.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws 42501, 42704 or 0A000 unless sessions have this kind of statement. A SET becomes one of
/// the session alone: DuckDB would change some settings for all.
void check_kind(duckdb::SQLStatement& statement);

/// Gives the names of types their meaning in one of DuckDB's catalogs, each of which has its own.
/// Each session needs it for TEMP_CATALOG. NUMERIC is as in
/// `numeric.h`. VARIANT is refused: to make one of JSON, DuckDB calls itself for each level, until
/// the stack is full and the process ends.
void define_types(duckdb::ClientContext& context, const std::string& catalog);

/// Leaves DuckDB the functions of `allow_list.h`, and nothing that finds files by their names.
void remove_other_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
