/// COPY ... FROM 'file' and COPY ... TO 'file' with the files of this machine.
#pragma once

#include <string>

#include "cli/session.h"
#include "cli/sql/results.h"

namespace dlog::cli {

/// Like `run_sql`, but reads or writes the files that a COPY in `text` names. The path of an import
/// may be a folder of Parquet files or a pattern; all its files are one transaction.
[[nodiscard]] port::Task<client::Result<bool>> run_sql_with_files(Session* session,
                                                                  client::SqlSession* sql,
                                                                  std::string text,
                                                                  AnswerStyle style);

}  // namespace dlog::cli
