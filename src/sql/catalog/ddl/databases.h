/// CREATE, ALTER and DROP DATABASE (docs/guides/sql/databases.md). The reader is positioned after
/// DATABASE.
#pragma once

#include "base/sql_reader.h"
#include "ddl/database.h"

namespace dlog::ddl {

[[nodiscard]] Done create_database(Database& database, SqlReader& reader);
[[nodiscard]] Done alter_database(Database& database, SqlReader& reader);
/// Drops the objects that the user may describe, or none if the user may not drop one of them.
[[nodiscard]] Done drop_database(Database& database, SqlReader& reader);

}  // namespace dlog::ddl
