/// CREATE, ALTER and DROP of enums and domains. Each reader is positioned after TYPE or DOMAIN.
/// Columns hold copies of their type's definition, which ALTER updates in the same transaction.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/sql_reader.h"
#include "ddl/database.h"
#include "ddl/table.h"

namespace dlog::ddl {

/// `dlog_domain(value, 'name', dimensions)` casts a value to a domain, or to an array of it.
inline constexpr std::string_view kDomainFunction = "dlog_domain";

[[nodiscard]] Done create_enum(Database& database, SqlReader& reader);
[[nodiscard]] Done create_domain(Database& database, SqlReader& reader);
[[nodiscard]] Done alter_type(Database& database, SqlReader& reader);
[[nodiscard]] Done drop_types(Database& database, SqlReader& reader);
[[nodiscard]] Done comment_on_type(Database& database, SqlReader& reader);

/// ORMs write `DO 'BEGIN CREATE TYPE ...; EXCEPTION WHEN duplicate_object THEN NULL; END'`. Returns
/// that as CREATE TYPE IF NOT EXISTS, and nothing for any other statement.
[[nodiscard]] std::optional<std::string> guarded_create_type(std::string_view statement);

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
