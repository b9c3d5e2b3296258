/// Finds the tables and columns that stored SQL refers to, in its parse tree. `ddl::Database`
/// describes these functions. They throw if the SQL cannot be parsed.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

std::set<std::size_t> column_tokens(std::string_view sql, const std::string& table,
                                    const std::string& column);

/// An unqualified column name is assumed to refer to every table that the view reads.
bool view_refers_to(const contract::Topic& view, const std::string& table,
                    const std::string& column);

/// Throws 0A000 if a view computes the name of a table, which would hide the dependency.
void check_tables_named(duckdb::SQLStatement& view);

}  // namespace dlog::duck
