#include "session/running_query.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "duck/errors.h"
#include "session/session.h"

namespace dlog::duck {

duckdb::unique_ptr<duckdb::QueryResult> result_of(duckdb::PendingQueryResult& pending,
                                                  const std::function<void()>& look) {
    using duckdb::PendingExecutionResult;
    // A statement may wait for a lock for hours, so the pauses grow with the time.
    constexpr int kPauseMostUs = 5000;
    for (int pause_us = 50;;) {
        look();
        const PendingExecutionResult state = pending.ExecuteTask();
        if (pending.HasError()) return nullptr;
        if (duckdb::PendingQueryResult::IsResultReady(state)) return pending.Execute();
        if (state == PendingExecutionResult::BLOCKED) pending.WaitForTask();
        if (state != PendingExecutionResult::NO_TASKS_AVAILABLE) continue;
        std::this_thread::sleep_for(std::chrono::microseconds(pause_us));
        pause_us = std::min(pause_us + 1, kPauseMostUs);
    }
}

RunningQuery::RunningQuery(DuckSession& session, duckdb::unique_ptr<duckdb::QueryResult> result,
                           std::string text)
    : session_(session), result_(std::in_place, std::move(result)), text_(std::move(text)) {}

RunningQuery::~RunningQuery() {
    if (is_finished_) return;
    result_.reset();
    session_.context().CancelTransaction();
}

contract::Result<duckdb::unique_ptr<duckdb::DataChunk>> RunningQuery::next() {
    if (is_finished_) return nullptr;
    duckdb::ErrorData error;
    try {
        auto rows = result_->next();
        is_finished_ = !rows;
        return rows;
    } catch (const std::exception& thrown) {
        error = duckdb::ErrorData(thrown);
    }
    is_finished_ = true;
    session_.forget_damaged_views(error);
    session_.note_failure();
    return std::unexpected(error_from(error, text_));
}

contract::Error RunningQuery::fail(const duckdb::ErrorData& thrown) {
    if (!std::exchange(is_finished_, true)) {
        result_.reset();
        session_.context().CancelTransaction();
    }
    session_.note_failure();
    return error_from(thrown, text_);
}

duckdb::ClientContext& RunningQuery::context() {
    return session_.context();
}

}  // namespace dlog::duck
