/// CREATE, ALTER and DROP DATABASE (docs/guides/sql/databases.md).
#pragma once

#include "ddl/database.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

[[nodiscard]] Done create_database(Database& database, const parser::CreateDatabase& statement);
[[nodiscard]] Done alter_database(Database& database, const parser::Alter& alter);
/// Drops the objects that the user may describe, or none if the user may not drop one of them.
[[nodiscard]] Done drop_database(Database& database, const parser::Drop& drop);

}  // namespace dlog::ddl
