/// CREATE, ALTER and DROP SCHEMA (docs/guides/sql/schemas.md).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/database.h"
#include "ddl/table.h"
#include "statements/names/names.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

[[nodiscard]] Done create_schema(Database& database, const parser::CreateSchema& statement);
[[nodiscard]] Done alter_schema(Database& database, const parser::Alter& alter);
[[nodiscard]] Done drop_schemas(Database& database, const parser::Drop& drop);

/// Drops the objects in the schema or database whose topic is `prefix`, as far as the user may
/// describe them, but not that topic. Without `cascades`, fails with 2BP01 if there are any.
[[nodiscard]] Done drop_members(Database& database, const std::string& prefix, bool cascades);

/// Returns the database, the schema and the own name of an object.
[[nodiscard]] Result<names::Name> split_name(Database& database, const std::string& name);
/// Returns the part of a full name that its database and schema contribute. Indexes and constraints
/// are stored without it.
[[nodiscard]] Result<std::string> prefix_of(Database& database, const std::string& name);

/// Returns a full name without its prefix.
[[nodiscard]] Result<std::string> local_name(Database& database, const std::string& name);
/// `sales_city_idx`, or `sales_city_idx1` if that is taken (PostgreSQL's ChooseRelationName).
[[nodiscard]] std::string choose_name(std::string table, const std::vector<std::string>& columns,
                                      std::string_view ending,
                                      const std::function<bool(const std::string&)>& is_taken);
/// Like `choose_name`, for an index, constraint or sequence of the table. The result has no prefix,
/// and is free in the table's schema.
[[nodiscard]] Result<std::string> choose_part_name(Database& database, const Table& table,
                                                   const std::vector<std::string>& columns,
                                                   std::string_view ending);
/// Like `check_free`, for the name of an index of the table.
[[nodiscard]] Done check_free_index(Database& database, const Table& table,
                                    const std::string& name);

/// Call it before a table gets a new name. If that is in another schema, it checks the names of the
/// table's indexes there, and moves the table's sequences.
[[nodiscard]] Done move_parts(Database& database, Table& table, const std::string& name);
/// Drops an object of any kind, and the objects that depend on it.
[[nodiscard]] Done drop_member(Database& database, const contract::TopicPtr& topic);

}  // namespace dlog::ddl
