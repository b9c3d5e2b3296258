/// Columns as CREATE TABLE and ADD COLUMN define them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/table.h"

namespace dlog::ddl {

struct Identity {
    bool is_always = false;
    schema::SequenceOptions options = {};
};

struct ColumnDefinition {
    /// The default expression is as written in the statement.
    contract::Field field;
    bool is_serial = false;
    std::optional<Identity> identity = {};
    std::vector<schema::Constraint> constraints = {};
    /// The MEMBER clause, or empty.
    std::string member = {};
};

[[nodiscard]] Result<ColumnDefinition> read_column(Database& database, SqlReader& reader);
/// Reads a type and its COLLATE, and returns it as `declared_type` does.
[[nodiscard]] Result<std::string> read_type(Database& database, SqlReader& reader,
                                            std::string* domain = nullptr);
/// The dropped columns keep their ids, and the others have the remaining ones in order.
[[nodiscard]] std::int32_t id_at(const Table& table, std::size_t index);
/// Fails with 54011 above PostgreSQL's limit, which also counts dropped columns.
[[nodiscard]] Done check_column_count(std::size_t count);
/// Whether the next token follows the expression of a DEFAULT.
[[nodiscard]] bool ends_default(const SqlReader& reader);
/// Parses the clause after GENERATED.
[[nodiscard]] Result<Identity> read_identity(SqlReader& reader);

/// Adds the column with its default and its sequence, but without its constraints.
[[nodiscard]] Done add_column(Database& database, Table& table, const ColumnDefinition& column);
/// Fails unless the default can be stored in the schema and cast to the column's type.
[[nodiscard]] Done set_default(Database& database, contract::Field& field, std::string_view sql);
[[nodiscard]] Done add_identity(Database& database, Table& table, contract::Field& field,
                                const Identity& identity);
/// Null if the column is no identity column.
[[nodiscard]] schema::Constraint* find_identity(Table& table, const std::string& column);

/// Removes the column from the definition. Its id and its member stay reserved.
void remove_column(Table& table, const std::string& name);
/// Changes the column's name in SQL, but not its member, so no record changes. Saves the table.
[[nodiscard]] Done rename_column(Database& database, Table& table, const std::string& from,
                                 const std::string& to);

}  // namespace dlog::ddl
