/// View statements. The engine handles CREATE MATERIALIZED VIEW and CREATE CONTINUOUS QUERY, since
/// they need the query plan.
#pragma once

#include <string>
#include <string_view>

#include "ddl/database.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

[[nodiscard]] Done create_view(Database& database, const parser::CreateView& statement);
/// Runs the checks of CREATE VIEW on a query that was given as a setting, and records its columns
/// and dependencies.
[[nodiscard]] Done check_view_setting(Database& database, const contract::TopicPtr& view);
/// For a temporary view, the engine runs `text`, the whole statement, directly.
[[nodiscard]] Done alter_view(Database& database, const parser::Alter& alter,
                              const std::string& text);
[[nodiscard]] Done drop_views(Database& database, const parser::Drop& drop);
/// Whether the table was created with the view or by its owner, and not by another user.
[[nodiscard]] bool has_owner_of(const contract::Topic& view, const contract::Topic& table);
/// Drops the topic of a view of any kind, and the tables of its late and failed records.
[[nodiscard]] Done drop_view(Database& database, const contract::TopicPtr& view);
/// Drops the state table of a materialized view, if it has one.
[[nodiscard]] Done drop_view_state(Database& database, const contract::Topic& view);

/// Recursively drops the views that read the table. A view that the user may not drop, or that has
/// its own records, remains but can no longer be queried.
[[nodiscard]] Done drop_views_of(Database& database, const std::string& table);
/// Fails with 2BP01 if a view reads the table, or this column of it.
[[nodiscard]] Done check_no_view(Database& database, const std::string& table,
                                 const std::string& column = {});
/// Fails with 0A000 if a materialized view reads the column, also through a stored view.
[[nodiscard]] Done check_no_materialized_view(Database& database, const std::string& table,
                                              const std::string& column);
/// Fails with 42809 for a view, unless it was converted from a table and so has records.
[[nodiscard]] Done check_is_table(const contract::Topic& topic);
/// Fails with 42809 if only the node may change the topic.
[[nodiscard]] Done check_not_live(const contract::Topic& topic);

/// Fails with 42809 for an external table or location. `action` completes "cannot ... the table".
[[nodiscard]] Done check_not_external(const contract::Topic& topic, std::string_view action);
[[nodiscard]] bool is_external_location(const contract::Topic& topic);

}  // namespace dlog::ddl
