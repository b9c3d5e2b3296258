/// Fixes the columns of a view when it is created, as PostgreSQL does.
#pragma once

#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

/// Replaces each `*`, `t.*`, `* EXCLUDE` and `COLUMNS` in the query's select lists with the columns
/// that it has now, and adds the list to `FROM t` and `TABLE t`. A star whose columns cannot be
/// named, such as one with duplicates or REPLACE, stays and is reported in a notice.
[[nodiscard]] std::string with_stars_expanded(Database& database, std::string_view query);

}  // namespace dlog::ddl
