/// Fixes the columns of a view when it is created, as PostgreSQL does.
#pragma once

#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

/// Replaces each `*` and `t.*` in the query's select lists with the columns that it has now. A star
/// whose columns cannot be named, such as one with duplicates, stays and is reported in a notice.
/// An invalid query is returned unchanged.
[[nodiscard]] std::string with_stars_expanded(Database& database, std::string_view query);

}  // namespace dlog::ddl
