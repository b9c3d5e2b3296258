/// Fixes the columns of a view when it is created, as PostgreSQL does.
#pragma once

#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

/// Replaces each `*`, `t.*` and `COLUMNS` in the query's select lists with the columns that it has
/// now, and adds the list to `FROM t` and `TABLE t`. A star whose columns cannot be named, such as
/// one with duplicates, stays, and its tables get the lists. If that fails too, it is rejected
/// (0A000). Then qualifies the names (`Database::resolved_query`).
[[nodiscard]] Result<std::string> with_names_fixed(Database& database, std::string_view query);
/// Like `with_names_fixed`, for a continuous query. Over a topic without a schema, its `*`
/// copies records, and must still do so once the topic has one.
[[nodiscard]] Result<std::string> with_fixed_output(Database& database, std::string_view query);

}  // namespace dlog::ddl
