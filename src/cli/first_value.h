/// Runs a command's own SQL, whose result is not shown to the user.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"

namespace dlog::cli {

using RowWatcher = std::function<void(const client::SqlRow&)>;

/// Reads the whole response to `session->ask` without printing it, and passes each row to
/// `watcher`. Returns the last SQL error, if any. Fails only if the connection is lost.
[[nodiscard]] port::Task<client::Result<std::optional<client::SqlFailure>>> read_rows(
    client::SqlSession* session, RowWatcher watcher);

/// Runs the statements, and returns the first value of the first row. Returns nothing if that is
/// NULL or there is no row. A failed statement is an error of the kind `kRefused`.
[[nodiscard]] port::Task<client::Result<std::optional<std::string>>> first_value(
    client::SqlSession* sql, std::string text);

}  // namespace dlog::cli
