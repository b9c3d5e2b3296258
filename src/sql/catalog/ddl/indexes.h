/// Index statements. Each reader is positioned after the keyword INDEX. `text` is the whole
/// statement, which the engine runs directly for a temporary table.
#pragma once

#include <string>

#include "ddl/table.h"

namespace dlog::ddl {

[[nodiscard]] Done create_index(Database& database, SqlReader& reader, bool is_unique,
                                const std::string& text);
[[nodiscard]] Done alter_index(Database& database, SqlReader& reader);
[[nodiscard]] Done drop_indexes(Database& database, SqlReader& reader);

/// Returns the table that has the index. Fails with 42704 if none has.
[[nodiscard]] Result<Table> table_of_index(Database& database, const std::string& index);

/// Adds an index that the engine uses for lookups, generating a name if needed.
[[nodiscard]] Done add_index(Database& database, Table& table, schema::Index index);

}  // namespace dlog::ddl
