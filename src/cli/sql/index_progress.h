/// Shows the progress of CREATE INDEX on a terminal.
#pragma once

#include <string>

#include "cli/sql/results.h"
#include "cli/sql/transfer.h"

namespace dlog::cli {

/// Like `run_sql` for one statement. During a CREATE INDEX, it reads
/// `pg_stat_progress_create_index` on a second connection if standard error is a terminal.
[[nodiscard]] port::Task<client::Result<bool>> run_sql_with_progress(Session* session,
                                                                     client::SqlSession* sql,
                                                                     std::string text,
                                                                     ResultStyle style);

}  // namespace dlog::cli
