/// The DDL of generated columns (PostgreSQL 18 §5.4).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// Sets the column's expression, in a form that the `schema` setting can hold.
[[nodiscard]] Done set_generation(contract::Field& field, std::string_view sql);
/// Fails if the column is generated, and its expression is invalid for the table.
[[nodiscard]] Done check_generation(Database& database, const Table& table,
                                    const contract::Field& field);
/// Saves a table whose generated column is new or has changed, and checks its rows. The rows of a
/// keyed table are rewritten for a STORED column.
[[nodiscard]] Done apply_generation(Database& database, Table& table, const std::string& column);
/// Executes SET EXPRESSION or DROP EXPRESSION on an existing column.
[[nodiscard]] Done alter_generation(Database& database, Table& table, const std::string& column,
                                    const parser::SetExpression& change);

/// Returns the names of the generated columns that read this column.
[[nodiscard]] Result<std::vector<std::string>> generated_from(Database& database,
                                                              const Table& table,
                                                              const std::string& column);
/// Rejects a PRIMARY KEY on a generated column, and a referential action that would assign one.
[[nodiscard]] Done check_generated_keys(Table& table, const schema::Constraint& constraint);

}  // namespace dlog::ddl
