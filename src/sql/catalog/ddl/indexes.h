/// Index statements.
#pragma once

#include <string>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// For a temporary table, the engine runs `text`, the whole statement, directly.
[[nodiscard]] Done create_index(Database& database, const parser::CreateIndex& index,
                                const std::string& text);
[[nodiscard]] Done alter_index(Database& database, const parser::Alter& alter);
[[nodiscard]] Done drop_indexes(Database& database, const parser::Drop& drop);

/// Returns the table that has the index. Fails with 42704 if none has.
[[nodiscard]] Result<Table> table_of_index(Database& database, const std::string& index);

/// Adds an index that the engine uses for lookups, generating a name if needed.
[[nodiscard]] Done add_index(Database& database, Table& table, schema::Index index);

}  // namespace dlog::ddl
