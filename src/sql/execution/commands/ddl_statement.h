/// Runs the statements of the `ddl` module in a session.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "contract/engine.h"
#include "ddl/database.h"
#include "pgcatalog/engine/namespaces/client_names.h"

namespace dlog::duck {

class DuckSession;

struct DdlKind {
    /// PostgreSQL's command tag, such as "CREATE TABLE".
    std::string tag;
    /// If true, the statement is rejected in a read-only transaction.
    bool is_writing = true;
    /// For `Database::run_as_written`.
    std::shared_ptr<ClientNames> names = nullptr;
};

/// It may also throw.
using DdlAction = std::function<ddl::Done(ddl::Database&)>;

/// Calls `run` in the session's transaction, or in a new one if none is open.
ddl::Done run_ddl(DuckSession& session, const DdlKind& kind, const DdlAction& run);
/// Returns a statement that calls `run_ddl` for each execution.
std::unique_ptr<contract::Statement> prepare_ddl(DuckSession& session, DdlKind kind, DdlAction run);

/// Prepares a CREATE TEMP TABLE ... AS whose table is dropped at COMMIT. Throws.
std::unique_ptr<contract::Statement> prepare_until_commit(DuckSession& session, std::string table,
                                                          const ClientSql& sql);

}  // namespace dlog::duck
