/// The changes of a table that its rows have to follow. Rows are written anew in the statement's
/// transaction, so Kafka's consumers see them as changes. Each function saves the table.
#pragma once

#include <string>

#include "ddl/table.h"

namespace dlog::ddl {

/// Gives all rows the default of a column that was just added.
[[nodiscard]] Done fill_column(Database& database, Table& table, const std::string& column);
[[nodiscard]] Done rename_column(Database& database, Table& table, const std::string& from,
                                 const std::string& to);
/// `value` is the SQL of USING, or the column itself.
[[nodiscard]] Done change_type(Database& database, Table& table, const std::string& column,
                               const std::string& type, const std::string& value);
/// Makes a log a table with a key. `serial` is a column that was just added, and has no values.
[[nodiscard]] Done add_primary_key(Database& database, Table& table, schema::Constraint key,
                                   const std::string& serial = {});
[[nodiscard]] Done drop_primary_key(Database& database, Table& table, bool cascades);
[[nodiscard]] Done rename_table(Database& database, Table& table, const std::string& name);

}  // namespace dlog::ddl
