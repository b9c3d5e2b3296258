/// A DuckDB query that executes while its rows are fetched.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "columnstore/result_file.h"
#include "contract/error.h"
#include "duck/duckdb.h"
#include "duck/result_reader.h"

namespace dlog::duck {

class DuckSession;

class RunningQuery {
  public:
    /// `text` is the statement's SQL, for error messages.
    RunningQuery(DuckSession& session, duckdb::unique_ptr<duckdb::QueryResult> result,
                 std::string text);
    RunningQuery(const RunningQuery&) = delete;
    RunningQuery& operator=(const RunningQuery&) = delete;
    /// Cancels the query if rows remain, which releases its resources in the log.
    ~RunningQuery();

    /// Returns null after the last chunk.
    [[nodiscard]] contract::Result<duckdb::unique_ptr<duckdb::DataChunk>> next();
    /// Cancels the query and returns `thrown` as its error. No later error is reported.
    [[nodiscard]] contract::Error fail(const duckdb::ErrorData& thrown);
    [[nodiscard]] duckdb::ClientContext& context();

  private:
    DuckSession& session_;
    std::optional<ResultReader> result_;
    const std::string text_;
    bool is_finished_ = false;
};

/// Streams the rows of `query` in the file format of `writer`.
std::unique_ptr<contract::Rows> file_rows(std::unique_ptr<RunningQuery> query,
                                          std::unique_ptr<FileWriter> writer);

}  // namespace dlog::duck
