/// Binds the names in a client's statement (statements/names/binding.h).
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The session functions that a bound statement calls. They must outlive it.
struct BindingHooks {
    /// Prepares a statement that has full names.
    std::function<contract::Result<std::unique_ptr<contract::Statement>>(std::string_view)> prepare;
    /// Throws if the transaction has failed.
    std::function<void()> expect_no_failure;
    std::function<void()> note_failure;
};

/// As in PostgreSQL, the statement is prepared again if its names have a different meaning at an
/// execution, because the search path or the objects in it have changed.
contract::Result<std::unique_ptr<contract::Statement>> prepare_bound(duckdb::ClientContext& context,
                                                                     std::string_view text,
                                                                     BindingHooks hooks);

}  // namespace dlog::duck
