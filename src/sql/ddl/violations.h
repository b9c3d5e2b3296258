/// The errors of rows that break a constraint. The words are PostgreSQL's, since frameworks read
/// them. `values` are those of the key, as in `7, ann`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "schema/constraints.h"

namespace dlog::ddl {

/// An index key without its order, collation and operator class.
[[nodiscard]] std::string_view key_expression(std::string_view key);
/// The SQL of what a UNIQUE constraint or a unique index keeps apart.
[[nodiscard]] std::vector<std::string> unique_keys(const schema::Constraint& unique);

[[nodiscard]] contract::Error duplicate_key(const schema::Constraint& unique,
                                          const std::string& values);
/// A row of `table` names a key that is not there.
[[nodiscard]] contract::Error missing_key(const std::string& table, const schema::Constraint& key,
                                        const std::string& values);
/// A key was removed that a row of `table` names.
[[nodiscard]] contract::Error referenced_key(const std::string& table, const schema::Constraint& key,
                                           const std::string& values);
/// `values` are those of the whole row.
[[nodiscard]] contract::Error failed_check(const std::string& table, const schema::Constraint& check,
                                         const std::string& values);

/// The error for a foreign key of a table that the user may not see. It does not name the table.
[[nodiscard]] contract::Error hidden_reference();

}  // namespace dlog::ddl
