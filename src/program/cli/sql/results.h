/// Runs SQL text and prints the answers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"
#include "rows/printer.h"

namespace dlog::cli {

struct AnswerStyle {
    rows::Format format = rows::Format::kTable;
    /// Also prints a summary for people: the number of rows, or `CREATE TABLE`.
    bool is_for_people = false;
    /// Shows long answers one screen at a time.
    bool has_pager = false;
    /// Leaves rows out.
    bool is_quiet = false;
};

using RowWatcher = std::function<void(const client::SqlRow&)>;

/// Returns whether all statements of `text` succeeded, once the broker is ready for more. Prints
/// failures to standard error. The returned error: the connection is lost. If there is a `watcher`,
/// it sees each row, too.
[[nodiscard]] port::Task<client::Result<bool>> run_sql(client::SqlSession* session,
                                                       std::string text, AnswerStyle style,
                                                       RowWatcher watcher = {});

/// Reads the whole answer to `session->ask` without printing it; `watcher` sees each row. Returns
/// the last failure of a statement, if there is one. The returned error: the connection is lost.
[[nodiscard]] port::Task<client::Result<std::optional<client::SqlFailure>>> read_rows(
    client::SqlSession* session, RowWatcher watcher);

/// The failure as psql shows it: the message, the line with a mark at the error, detail and hint.
[[nodiscard]] std::string failure_text(const client::SqlFailure& failure, std::string_view text);

}  // namespace dlog::cli
