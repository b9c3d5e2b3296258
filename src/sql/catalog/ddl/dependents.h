/// The views and functions that depend on an object, by their records (schema/dependencies.h). A
/// rename changes none of them: `translate/present_names.h` applies it when they are used.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ddl/database.h"

namespace dlog::ddl {

/// Returns null if the topic's SQL was set without them.
[[nodiscard]] const std::vector<schema::Dependency>* recorded_dependencies(
    const contract::Topic& topic);
/// Returns the settings that give a stored view this query.
[[nodiscard]] std::map<std::string, std::string> view_settings(Database& database,
                                                               const std::string& query);

/// Whether a stored or live view reads the table; or its column, if that is not empty. False if the
/// view's author may not read the table.
[[nodiscard]] bool reads(Database& database, const contract::Topic& view, const std::string& table,
                         const std::string& column = {});
/// `name` is a full name.
[[nodiscard]] bool calls_function(Database& database, const contract::Topic& view,
                                  const std::string& name);

/// Call it before a relation or its column is renamed. Locks its views, so that concurrent renames
/// below one view do not conflict. Records the dependencies of those that have none, or fails with
/// 2BP01.
[[nodiscard]] Done record_dependents(Database& database, const std::string& relation);
/// Call it after a column was renamed. Fails with 2BP01 if a visible dependent cannot follow.
[[nodiscard]] Done check_dependents(Database& database, const std::string& relation);

/// Adds the schema to each `'name'::regclass`, so that it does not depend on the reader's path.
[[nodiscard]] Result<std::string> with_regclass_qualified(Database& database,
                                                          const std::string& sql);

/// Renames all overloads. A view can follow only a move to another schema. `name` is a full name.
[[nodiscard]] Done rename_function(Database& database, const contract::TopicPtr& function,
                                   const std::string& name);

/// Binds a table or view by its name. Never bind a stored view's text instead: that evaluates the
/// arguments of its table functions with the session's privileges, and not with its author's.
[[nodiscard]] Result<std::vector<std::string>> columns_of_relation(Database& database,
                                                                   const std::string& name);

/// Fails with 42501 if another user wrote the SQL of a view or function, unless this one is an
/// administrator. The node would then limit that SQL to this user's privileges too.
[[nodiscard]] Done check_authorship(Database& database, const contract::Topic& topic);

}  // namespace dlog::ddl
