/// A statement of DuckDB's that runs while its rows are taken.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "duck/duckdb.h"
#include "duck/result_reader.h"
#include "contract/error.h"

namespace dlog::duck {

class DuckSession;

/// Waits until a statement has rows, or its end. Unlike DuckDB's `Execute` this leaves the core to
/// others while DuckDB's own threads have the rest of the work. `look` is called every now and
/// then, and may throw. Null if the statement fails.
duckdb::unique_ptr<duckdb::QueryResult> result_of(
    duckdb::PendingQueryResult& pending, const std::function<void()>& look = [] {});

class RunningQuery {
  public:
    /// `text` is the statement's, for errors.
    RunningQuery(DuckSession& session, duckdb::unique_ptr<duckdb::QueryResult> result,
                 std::string text);
    RunningQuery(const RunningQuery&) = delete;
    RunningQuery& operator=(const RunningQuery&) = delete;
    /// Ends the statement if rows are left, and with it what it holds of the log.
    ~RunningQuery();

    /// Null at the end.
    [[nodiscard]] contract::Result<duckdb::unique_ptr<duckdb::DataChunk>> next();
    /// No other error is taken after `thrown`.
    [[nodiscard]] contract::Error fail(const duckdb::ErrorData& thrown);
    [[nodiscard]] duckdb::ClientContext& context();

  private:
    DuckSession& session_;
    std::optional<ResultReader> result_;
    const std::string text_;
    bool is_finished_ = false;
};

}  // namespace dlog::duck
