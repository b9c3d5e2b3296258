/// A client's prepared statement, whose names are resolved again for each execution.
#pragma once

#include <functional>
#include <memory>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "pgcatalog/engine/namespaces/client_names.h"

namespace dlog::duck {

/// The session functions that a bound statement calls. They must outlive it.
struct BindingHooks {
    std::function<contract::Result<std::unique_ptr<contract::Statement>>(const ClientSql&)> prepare;
    /// Throws if the transaction has failed.
    std::function<void()> expect_no_failure;
    std::function<void()> note_failure;
};

/// As in PostgreSQL, the statement is prepared again if its names have a different meaning at an
/// execution, because the search path or the objects in it have changed.
contract::Result<std::unique_ptr<contract::Statement>> prepare_bound(duckdb::ClientContext& context,
                                                                     ClientSql sql,
                                                                     BindingHooks hooks);

}  // namespace dlog::duck
