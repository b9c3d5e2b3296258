/// Adds and drops table constraints. The caller saves the table itself; other affected tables are
/// saved here.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/table.h"

namespace dlog::ddl {

/// Sorts the PRIMARY KEY first and foreign keys last, since later constraints depend on earlier
/// ones.
void sort_for_adding(std::vector<schema::Constraint>& constraints);
/// Adds the constraint, generating a name if needed. Fails if it is invalid for the table or if
/// rows violate it; `checks_rows` is false for NOT VALID. To add a PRIMARY KEY to an existing
/// table, use `add_primary_key`.
[[nodiscard]] Done add_constraint(Database& database, Table& table, schema::Constraint constraint,
                                  bool checks_rows = true);
/// Fails with 23502 if the column has NULLs.
[[nodiscard]] Done check_filled(Database& database, const Table& table, const std::string& column);
/// Fails if existing rows violate the constraint.
[[nodiscard]] Done check_rows(Database& database, const Table& table,
                              const schema::Constraint& constraint);
/// Also drops indexes that are stored in the `constraints` setting.
[[nodiscard]] Done drop_constraint(Database& database, Table& table, const std::string& name,
                                   bool cascades);
/// Also renames indexes and the PRIMARY KEY.
[[nodiscard]] Done rename_constraint(Database& database, Table& table, const std::string& from,
                                     const std::string& to);

/// Fails with 42804 if a foreign key from or to the column has types that cannot be compared.
[[nodiscard]] Done check_key_types(Database& database, Table& table, const std::string& column);

/// Calls `change` for each foreign key that references the table, then saves the referencing table.
/// `change` may drop the key.
using KeyChange = std::function<Done(Table& referring, schema::Constraint& key)>;
[[nodiscard]] Done change_referring_keys(Database& database, Table& table, const KeyChange& change);
/// Calls `change` with the table that the foreign key references, if it still exists, and with its
/// back-reference entry for the key. Then saves that table.
using LineChange = std::function<void(Table& referenced, schema::Constraint& line)>;
[[nodiscard]] Done change_referenced(Database& database, Table& table,
                                     const schema::Constraint& key, const LineChange& change);
/// Drops the foreign keys that reference the table and match `depends`. Fails with 2BP01 if there
/// are any and `cascades` is false. `dropped` names the object in the error, as in `table users`.
[[nodiscard]] Done drop_referring_keys(
    Database& database, Table& table, const std::string& dropped, bool cascades,
    const std::function<bool(const Table&, const schema::Constraint&)>& depends);

/// Whether the constraint or index has the column in its keys or its condition.
[[nodiscard]] Result<bool> uses_column(Database& database, const Table& table,
                                       const schema::Constraint& constraint,
                                       const std::string& column);

}  // namespace dlog::ddl
