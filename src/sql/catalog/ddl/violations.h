/// Constraint violation errors. They use PostgreSQL's wording, because frameworks parse it.
/// `values` holds the key values, as in `7, ann`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "schema/constraints.h"

namespace dlog::ddl {

/// Returns the SQL key expressions of a UNIQUE constraint or unique index.
[[nodiscard]] std::vector<std::string> unique_keys(const schema::Constraint& unique);

[[nodiscard]] contract::Error duplicate_key(const schema::Constraint& unique,
                                            const std::string& values);
/// The error for a row of `table` that references a missing key.
[[nodiscard]] contract::Error missing_key(const std::string& table, const schema::Constraint& key,
                                          const std::string& values);
/// The error for removing a key that a row of `table` still references.
[[nodiscard]] contract::Error referenced_key(const std::string& table,
                                             const schema::Constraint& key,
                                             const std::string& values);
/// `values` holds the values of the whole row.
[[nodiscard]] contract::Error failed_check(const std::string& table,
                                           const schema::Constraint& check,
                                           const std::string& values);

/// The error for a foreign key of a table that the user may not see. It does not name the table.
[[nodiscard]] contract::Error hidden_reference();

}  // namespace dlog::ddl
