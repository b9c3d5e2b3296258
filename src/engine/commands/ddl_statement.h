/// Runs the statements of the room `ddl` in a session.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "ddl/statement.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Null if the text is another statement. Throws.
std::unique_ptr<contract::Statement> prepare_ddl(DuckSession& session, const std::string& text);

/// Calls `run` in the session's transaction, or in one of its own.
ddl::Done run_ddl(DuckSession& session, const ddl::Kind& kind,
                  const std::function<ddl::Done(ddl::Database&)>& run);

}  // namespace dlog::duck
