/// Table statements.
#pragma once

#include <span>
#include <string>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

[[nodiscard]] Done create_table(Database& database, const parser::CreateTable& statement);
/// For a temporary table, the engine runs `text`, the whole statement, directly.
[[nodiscard]] Done alter_table(Database& database, const parser::Alter& alter,
                               const std::string& text);
[[nodiscard]] Done drop_tables(Database& database, const parser::Drop& drop);
/// DROP EXTERNAL TABLE and DROP EXTERNAL LOCATION.
[[nodiscard]] Done drop_external(Database& database, const parser::Drop& drop);
[[nodiscard]] Done undrop_table(Database& database, const parser::Undrop& undrop);
[[nodiscard]] Done truncate_tables(Database& database, const parser::Truncate& truncate);

/// Evaluates the expressions of a WITH clause. The last value of a name holds.
[[nodiscard]] Result<Settings> evaluate_settings(Database& database,
                                                 std::span<const parser::Setting> written);

}  // namespace dlog::ddl
