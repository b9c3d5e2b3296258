/// Adds constraints to a table's definition, and takes them out. The caller saves the table; other
/// tables that change are saved here.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/table.h"

namespace dlog::ddl {

/// Whether a table's constraint begins here, and not a column.
[[nodiscard]] bool is_at_constraint(const SqlReader& reader);
/// Reads `[CONSTRAINT name] UNIQUE (a)` and the like. `column` is as for `schema::read_constraint`.
[[nodiscard]] Result<schema::Constraint> read_named_constraint(SqlReader& reader,
                                                               std::string_view column = {});

/// Puts the PRIMARY KEY first and foreign keys last, since later ones count on earlier ones.
void sort_for_adding(std::vector<schema::Constraint>& constraints);
/// Gives it a name if it has none. Fails if it does not fit the table, or if rows break it; with
/// NOT VALID, `checks_rows` is false. Not for a PRIMARY KEY of a table that exists.
[[nodiscard]] Done add_constraint(Database& database, Table& table, schema::Constraint constraint,
                                  bool checks_rows = true);
/// Fails if rows of the table's topic break the constraint.
[[nodiscard]] Done check_rows(Database& database, const Table& table,
                              const schema::Constraint& constraint);
/// Also for an index in the setting `constraints`.
[[nodiscard]] Done drop_constraint(Database& database, Table& table, const std::string& name,
                                   bool cascades);
/// Also for an index, and for the PRIMARY KEY.
[[nodiscard]] Done rename_constraint(Database& database, Table& table, const std::string& from,
                                     const std::string& to);

/// Calls `change` for each foreign key that points at the table, with the table that has it, and
/// saves that one. `change` may drop the key.
using KeyChange = std::function<Done(Table& referring, schema::Constraint& key)>;
[[nodiscard]] Done change_referring_keys(Database& database, Table& table, const KeyChange& change);
/// Calls `change` with the table that a foreign key of `table` points at, if that still exists, and
/// with the key's line in it; then saves it.
using LineChange = std::function<void(Table& referenced, schema::Constraint& line)>;
[[nodiscard]] Done change_referenced(Database& database, Table& table,
                                     const schema::Constraint& key, const LineChange& change);
/// Drops the foreign keys that point at the table and that `depends` chooses. Fails with 2BP01 if
/// there are some and `cascades` is false; `dropped` is for its message, as in `table users`.
[[nodiscard]] Done drop_referring_keys(
    Database& database, Table& table, const std::string& dropped, bool cascades,
    const std::function<bool(const Table&, const schema::Constraint&)>& depends);

/// Whether the constraint or index has the column in its keys or its condition.
[[nodiscard]] Result<bool> uses_column(Database& database, const Table& table,
                                       const schema::Constraint& constraint,
                                       const std::string& column);

}  // namespace dlog::ddl
