/// Runs COPY ... FROM 'file' and COPY ... TO 'file' on client-side files.
#pragma once

#include <string>

#include "cli/session.h"
#include "cli/sql/results.h"

namespace dlog::cli {

/// Like `run_sql`, but reads or writes the local files that a COPY in `text` names. An import path
/// may be a directory of Parquet files or a glob pattern; all its files are imported in one
/// transaction.
[[nodiscard]] port::Task<client::Result<bool>> run_sql_with_files(Session* session,
                                                                  client::SqlSession* sql,
                                                                  std::string text,
                                                                  ResultStyle style);

}  // namespace dlog::cli
