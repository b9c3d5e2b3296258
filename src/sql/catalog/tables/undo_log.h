/// Makes session state that is not in the log follow rollbacks.
#pragma once

#include <functional>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Calls `undo` if the open transaction is rolled back, entirely or to an existing savepoint. Later
/// actions run first, and none may throw. Does nothing outside a transaction block. Any thread of a
/// running statement may call it.
void undo_on_rollback(duckdb::ClientContext& context, std::function<void()> undo);

}  // namespace dlog::duck
