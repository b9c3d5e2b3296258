/// Fetches the chunks of a DuckDB result, and preserves the error of a failed streaming query.
#pragma once

#include <functional>
#include <memory>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Use this instead of `QueryResult::Fetch` whenever the result may be streaming. In DuckDB 1.5.5:
///
/// 1. A task that fails stores its error in the executor, and sets the connection's interrupt flag
///    to stop the other tasks (`Executor::PushError`).
/// 2. `Fetch` mistakes that flag for a cancellation (`SimpleBufferedData::ExecuteTaskInternal`).
/// 3. `Fetch` destroys the executor, including the error, before it returns.
///
/// Checking the executor before each fetch would leave a race, so the error is copied in step 3.
class ResultReader {
  public:
    explicit ResultReader(duckdb::unique_ptr<duckdb::QueryResult> result);

    /// Returns null after the last chunk. Throws the query's error.
    [[nodiscard]] duckdb::unique_ptr<duckdb::DataChunk> next();

  private:
    duckdb::unique_ptr<duckdb::QueryResult> result_;
    /// Both pointers are null unless the result is streaming.
    duckdb::shared_ptr<duckdb::ClientContext> context_;
    std::shared_ptr<duckdb::ErrorData> task_error_;
};

/// Waits until a statement has rows or has finished. Unlike DuckDB's `Execute`, it sleeps while
/// DuckDB's worker threads do the remaining work. `look` is called periodically, and may throw.
/// Returns null if the statement fails.
duckdb::unique_ptr<duckdb::QueryResult> result_of(
    duckdb::PendingQueryResult& pending, const std::function<void()>& look = [] {});

}  // namespace dlog::duck
