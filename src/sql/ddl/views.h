/// The statements about views. Each reader stands behind the word VIEW or QUERY. CREATE
/// MATERIALIZED VIEW and CREATE CONTINUOUS QUERY are the engine's, since they need the query's
/// plan.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/sql_reader.h"
#include "ddl/database.h"

namespace dlog::ddl {

enum class ViewKind : std::uint8_t { kStored, kMaterialized, kContinuous };

[[nodiscard]] Done create_view(Database& database, SqlReader& reader, bool replaces);
/// The engine runs `text`, the whole statement, if the view is temporary. No other can be altered.
[[nodiscard]] Done alter_view(Database& database, SqlReader& reader, const std::string& text);
[[nodiscard]] Done drop_views(Database& database, SqlReader& reader, ViewKind kind);
/// Drops the topic of a view of any kind, and the table of its late records.
[[nodiscard]] Done drop_view(Database& database, const contract::TopicPtr& view);

/// Drops the views that read the table, and those that read these. It leaves a view that the user
/// may not drop, or that has records of its own: such a view cannot be read afterwards.
[[nodiscard]] Done drop_views_of(Database& database, const std::string& table);
/// Fails with 2BP01 if a view reads the table, or this column of it.
[[nodiscard]] Done check_no_view(Database& database, const std::string& table,
                                 const std::string& column = {});
/// Fails likewise for a rename, because the view's query would still have the old name.
[[nodiscard]] Done check_no_view_names(Database& database, const std::string& table,
                                       const std::string& column = {});
/// Fails with 42809 for a view, unless it was a table before: then it has records.
[[nodiscard]] Done check_is_table(const contract::Topic& topic);
/// Fails with 42809 if only the node may change the topic.
[[nodiscard]] Done check_not_live(const contract::Topic& topic);

/// Returns the rest of the statement from the reader's next token on, without a semicolon.
[[nodiscard]] std::string_view rest_of(SqlReader reader);

}  // namespace dlog::ddl
