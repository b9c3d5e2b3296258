/// Runs a command's own SQL, whose result is not shown to the user.
#pragma once

#include <optional>
#include <string>

#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"

namespace dlog::cli {

/// Runs the statements, and returns the first value of the first row. Returns nothing if that is
/// NULL or there is no row. A failed statement is an error of the kind `kRefused`.
[[nodiscard]] port::Task<client::Result<std::optional<std::string>>> first_value(
    client::SqlSession* sql, std::string text);

}  // namespace dlog::cli
