/// Runs SQL statements and prints their results.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cli/first_value.h"
#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"
#include "wire/rows/printer.h"

namespace dlog::cli {

struct ResultStyle {
    rows::Format format = rows::Format::kTable;
    /// Also prints a summary line: the row count, or a command tag such as `CREATE TABLE`.
    bool is_human_readable = false;
    /// Shows long results in a pager.
    bool has_pager = false;
    /// Suppresses the result rows.
    bool is_quiet = false;
};

/// Runs `text` and waits until the broker is ready for the next query. Returns whether all
/// statements succeeded, or an error if the connection is lost. Prints SQL errors to standard
/// error, and passes each row to the optional `watcher`. Calls `on_message` before it prints a
/// message.
[[nodiscard]] port::Task<client::Result<bool>> run_sql(client::SqlSession* session,
                                                       std::string text, ResultStyle style,
                                                       RowWatcher watcher = {},
                                                       std::function<void()> on_message = {});

/// Formats an error as psql does: the message, the SQL line with a caret at the error position, the
/// detail and the hint.
[[nodiscard]] std::string failure_text(const client::SqlFailure& failure, std::string_view text);

}  // namespace dlog::cli
