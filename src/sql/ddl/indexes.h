/// The statements about indexes. Each reader stands behind the word INDEX. `text` is the whole
/// statement, which the engine runs if it is about a temporary table.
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

/// Gives an index that leads to rows a name if it has none, and adds it to the table.
[[nodiscard]] Done add_index(Database& database, Table& table, schema::Index index);

}  // namespace dlog::ddl
