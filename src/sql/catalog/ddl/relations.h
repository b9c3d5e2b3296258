/// Changes of a relation's name and owner. Its topic keeps its id, and so its records and settings.
#pragma once

#include <string>

#include "ddl/table.h"

namespace dlog::ddl {

/// Also renames the conflict table, and updates foreign keys and sequences. Saves the table.
[[nodiscard]] Done rename_table(Database& database, Table& table, const std::string& name);
/// The reader is positioned after OWNER TO. A table's sequences and conflict table follow it.
[[nodiscard]] Done set_owner(Database& database, const contract::TopicPtr& topic,
                             SqlReader& reader);

/// Reads a user name, or CURRENT_USER.
[[nodiscard]] Result<std::string> read_owner(Database& database, SqlReader& reader);

}  // namespace dlog::ddl
