/// The statements that define SQL functions.
#pragma once

#include "ddl/database.h"
#include "statements/parser/commands.h"

namespace dlog::duck {

class DuckSession;

/// Throws.
void run_function_command(DuckSession& session, ddl::Database& database,
                          const parser::FunctionCommand& command);
/// DROP FUNCTION also drops a temporary macro, which is DuckDB's task.
[[nodiscard]] bool drops_temporary_macro(DuckSession& session,
                                         const parser::FunctionCommand& command);

}  // namespace dlog::duck
