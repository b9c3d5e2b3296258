/// Table changes that require rewriting rows. Rows are rewritten in the statement's transaction, so
/// Kafka consumers see them as updates. Each function saves the table.
#pragma once

#include <string>

#include "ddl/table.h"

namespace dlog::ddl {

/// Sets a column to its default or its generated value in all rows.
[[nodiscard]] Done fill_column(Database& database, Table& table, const std::string& column);
/// `value` is the SQL of USING, or the column itself.
[[nodiscard]] Done change_type(Database& database, Table& table, const std::string& column,
                               const std::string& type, const std::string& value);
/// Converts a table without a key to a keyed table. `serial` names a newly added column that has no
/// values yet.
[[nodiscard]] Done add_primary_key(Database& database, Table& table, schema::Constraint key,
                                   const std::string& serial = {});
/// Lets SQL change the rows of a table without a key, without writing them again. Fails for a
/// stream. Unlike the other functions, it does not save pending changes of `table`.
[[nodiscard]] Done add_row_ids(Database& database, Table& table);
/// Returns the hint for a statement that would change the rows of a stream.
[[nodiscard]] std::string conversion_hint(const std::string& stream);
[[nodiscard]] Done drop_primary_key(Database& database, Table& table, bool cascades);

}  // namespace dlog::ddl
