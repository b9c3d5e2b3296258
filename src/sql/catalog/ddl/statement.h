/// The module's entry point: runs DDL statements.
#pragma once

#include <string>

#include "ddl/database.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// After an error, the transaction must be rolled back. `text` is the statement's SQL, which the
/// engine runs itself to alter or index a temporary table. Without it, ALTER TABLE means a stored
/// table.
[[nodiscard]] Done run(Database& database, const parser::Definition& statement,
                       const std::string& text = {});

}  // namespace dlog::ddl
