/// Passes each of DLog's own statements to the module that executes it.
#pragma once

#include <memory>
#include <string>

#include "pgcatalog/engine/namespaces/client_names.h"
#include "session/session.h"

namespace dlog::duck {

/// Implements `StatementHandlers::for_own`.
std::unique_ptr<contract::Statement> prepare_own_statement(
    DuckSession& session, const std::shared_ptr<const parser::Statement>& statement,
    const ClientSql& sql);

}  // namespace dlog::duck
