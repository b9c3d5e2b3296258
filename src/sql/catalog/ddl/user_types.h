/// CREATE, ALTER and DROP of enums and domains.
/// Columns hold copies of their type's definition, which ALTER updates in the same transaction.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/database.h"
#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// `dlog_domain(value, 'name', dimensions)` casts a value to a domain, or to an array of it.
inline constexpr std::string_view kDomainFunction = "dlog_domain";

[[nodiscard]] Done create_enum(Database& database, const parser::CreateEnum& statement);
[[nodiscard]] Done create_domain(Database& database, const parser::CreateDomain& statement);
[[nodiscard]] Done alter_type(Database& database, const parser::Alter& alter);
[[nodiscard]] Done drop_types(Database& database, const parser::Drop& drop);
[[nodiscard]] Done comment_on_type(Database& database, const parser::Comment& comment);

/// If `written` names an enum, a domain or an array of one, returns its column type and sets
/// `domain` to its `Field::domain`. Fails with 0A000 for a domain if `domain` is null.
[[nodiscard]] Result<std::optional<std::string>> find_user_type(Database& database,
                                                                std::string_view written,
                                                                std::string* domain);
/// Returns the default to store for a column: its domain's if `sql` is empty, and a literal without
/// its cast to the column's own type, so that writers need no privilege on the type.
[[nodiscard]] std::string effective_default(const contract::Field& field, std::string_view sql);
/// Replaces a column's `Field::domain` and an inherited default, and checks the saved values. Does
/// not save the table.
[[nodiscard]] Done set_domain(Database& database, Table& table, const std::string& column,
                              const std::string& domain);
/// Gives the columns of a restored table the present definitions of their types.
[[nodiscard]] Done refresh_types(Database& database, const std::string& table);
/// Fails if a value of the column, as it is saved, violates the domain that `field` has.
[[nodiscard]] Done check_domain_values(Database& database, const std::string& table,
                                       const contract::Field& field);

}  // namespace dlog::ddl
