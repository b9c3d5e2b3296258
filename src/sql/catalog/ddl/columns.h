/// Columns as CREATE TABLE and ADD COLUMN define them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

struct ColumnDefinition {
    /// The default expression is as written in the statement.
    contract::Field field;
    bool is_serial = false;
    std::optional<parser::Identity> identity = {};
    /// The MEMBER clause, or empty.
    std::string member = {};
};

/// Resolves the column's type. It leaves out the constraints.
[[nodiscard]] Result<ColumnDefinition> resolve_column(Database& database,
                                                      const parser::Column& written);
/// The dropped columns keep their ids, and the others have the remaining ones in order.
[[nodiscard]] std::int32_t id_at(const Table& table, std::size_t index);
/// Fails with 54011 above PostgreSQL's limit, which also counts dropped columns.
[[nodiscard]] Done check_column_count(std::size_t count);

/// Adds the column with its default and its sequence, but without its constraints.
[[nodiscard]] Done add_column(Database& database, Table& table, const ColumnDefinition& column);
/// Fails unless the default can be stored in the schema and cast to the column's type.
[[nodiscard]] Done set_default(Database& database, contract::Field& field, std::string_view sql);
[[nodiscard]] Done add_identity(Database& database, Table& table, contract::Field& field,
                                const parser::Identity& identity);
/// Null if the column is no identity column.
[[nodiscard]] schema::Constraint* find_identity(Table& table, const std::string& column);
[[nodiscard]] const schema::Constraint* find_identity(
    const std::vector<schema::Constraint>& constraints, const std::string& column);

/// Removes the column from the definition. Its id and its member stay reserved.
void remove_column(Table& table, const std::string& name);
/// Changes the column's name in SQL, but not its member, so no record changes. Saves the table.
[[nodiscard]] Done rename_column(Database& database, Table& table, const std::string& from,
                                 const std::string& to);

}  // namespace dlog::ddl
