/// Runs the statements of the `ddl` module in a session.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "contract/engine.h"
#include "ddl/statement.h"

namespace dlog::duck {

class DuckSession;

/// Returns null if `text` is not a DDL statement. Throws on error.
std::unique_ptr<contract::Statement> prepare_ddl(DuckSession& session, const std::string& text);

/// Calls `run` in the session's transaction, or in a new one if none is open.
ddl::Done run_ddl(DuckSession& session, const ddl::Kind& kind,
                  const std::function<ddl::Done(ddl::Database&)>& run);

}  // namespace dlog::duck
