/// Finds what stored SQL refers to, in its parse tree.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// See `ddl::Database::column_tokens`. Throws if the SQL cannot be parsed.
std::set<std::size_t> column_tokens(std::string_view sql, const std::string& table,
                                    const std::string& column);

/// Throws 0A000 if a view computes the name of a table, which would hide the dependency.
void check_tables_named(duckdb::SQLStatement& view);

}  // namespace dlog::duck
