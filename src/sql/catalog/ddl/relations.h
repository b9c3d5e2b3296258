/// Changes of a relation's name and owner. Its topic keeps its id, and so its records and settings.
#pragma once

#include <string>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// Also renames the conflict table, and updates foreign keys and sequences. Saves the table.
[[nodiscard]] Done rename_table(Database& database, Table& table, const std::string& name);
/// A table's sequences and conflict table follow it.
[[nodiscard]] Done set_owner(Database& database, const contract::TopicPtr& topic,
                             const parser::Role& role);

[[nodiscard]] Result<std::string> user_of(Database& database, const parser::Role& role);

}  // namespace dlog::ddl
