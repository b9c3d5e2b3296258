/// Makes stored SQL follow a renamed table or column. The SQL is text, so it is rewritten in the
/// renaming transaction. An alias keeps the old name, so that no other part of the query changes:
///
///     FROM orders    becomes    FROM sales AS orders
///     FROM orders    becomes    FROM (SELECT id, total AS amount FROM orders) AS orders
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ddl/database.h"

namespace dlog::ddl {

/// A materialized view that needs another query after a rename.
struct StaleView {
    std::string old_definition;
    std::string query;
};
/// By name.
using StaleViews = std::map<std::string, StaleView>;

/// Call it before the rename, and `replace_stale_views` afterwards. Each fails with 2BP01 if a view
/// cannot follow: a continuous query, a materialized view with windows, or one that the user may
/// not alter. A view that the user cannot see keeps the old name.
[[nodiscard]] Result<StaleViews> follow_table(Database& database, const contract::Topic& table,
                                              const std::string& name);
[[nodiscard]] Done replace_stale_views(Database& database, const StaleViews& views);
/// Like these two, but call it only after the rename. `columns` are all names before it.
[[nodiscard]] Done follow_column(Database& database, const contract::Topic& table,
                                 const std::vector<std::string>& columns, const std::string& from,
                                 const std::string& to);

/// Adds the schema to each `'name'::regclass`, so that it does not depend on the reader's path.
[[nodiscard]] Result<std::string> with_regclass_qualified(Database& database,
                                                          const std::string& sql);

/// Renames all overloads. A view can follow only a move to another schema. `name` is a full name.
[[nodiscard]] Done rename_function(Database& database, const contract::TopicPtr& function,
                                   const std::string& name);
[[nodiscard]] bool calls_function(Database& database, const contract::Topic& view,
                                  const std::string& name);

/// Binds a table or view by its name. Never bind a stored view's text instead: that evaluates the
/// arguments of its table functions with the session's privileges, and not with its author's.
[[nodiscard]] Result<std::vector<std::string>> columns_of_relation(Database& database,
                                                                   const std::string& name);

/// Replaces the definition of a view or function, and keeps its authors, so that their SQL does not
/// gain this user's privileges. Fails with 42501 if the user cannot name them as authors.
[[nodiscard]] Done redefine(Database& database, const contract::TopicPtr& topic,
                            const std::string& definition);

}  // namespace dlog::ddl
