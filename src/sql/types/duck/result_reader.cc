#include "duck/result_reader.h"

#include <algorithm>
#include <chrono>
#include <duckdb/execution/executor.hpp>
#include <duckdb/main/valid_checker.hpp>
#include <duckdb/parallel/event.hpp>
#include <thread>
#include <utility>

namespace dlog::duck {
namespace {

/// An event that is never scheduled. `Executor::CancelTasks` destroys it after all tasks have
/// ended, while the executor still holds their first error.
class TaskErrorCapture final : public duckdb::Event {
  public:
    TaskErrorCapture(duckdb::Executor& owner, std::weak_ptr<duckdb::ErrorData> target)
        : duckdb::Event(owner), target_(std::move(target)) {}
    ~TaskErrorCapture() override {
        const auto target = target_.lock();
        if (target && executor.HasError()) *target = executor.GetError();
    }
    void Schedule() override {}

  private:
    std::weak_ptr<duckdb::ErrorData> target_;
};

}  // namespace

ResultReader::ResultReader(duckdb::unique_ptr<duckdb::QueryResult> result)
    : result_(std::move(result)) {
    if (result_->type != duckdb::QueryResultType::STREAM_RESULT) return;
    auto& stream = result_->Cast<duckdb::StreamQueryResult>();
    if (!stream.IsOpen()) return;
    context_ = stream.context;
    task_error_ = std::make_shared<duckdb::ErrorData>();
    duckdb::Executor& executor = context_->GetExecutor();
    executor.AddEvent(duckdb::make_shared_ptr<TaskErrorCapture>(executor, task_error_));
}

duckdb::unique_ptr<duckdb::DataChunk> ResultReader::next() {
    using duckdb::ExceptionType;
    auto chunk = result_->HasError() ? nullptr : result_->Fetch();
    if (!result_->HasError()) return chunk && chunk->size() > 0 ? std::move(chunk) : nullptr;
    const duckdb::ErrorData& reported = result_->GetErrorObject();
    if (reported.Type() != ExceptionType::INTERRUPT || !task_error_ || !task_error_->HasError())
        reported.Throw();
    // DuckDB also invalidates the database when it reports such an error itself.
    const ExceptionType type = task_error_->Type();
    if (duckdb::Exception::InvalidatesDatabase(type) || type == ExceptionType::INTERNAL)
        duckdb::ValidChecker::Invalidate(*context_->db, task_error_->RawMessage());
    task_error_->Throw();
}

duckdb::unique_ptr<duckdb::QueryResult> result_of(duckdb::PendingQueryResult& pending,
                                                  const std::function<void()>& look) {
    using duckdb::PendingExecutionResult;
    // A statement may wait for a lock for hours, so the polling interval backs off.
    constexpr int kPauseMaxUs = 5000;
    for (int pause_us = 50;;) {
        look();
        const PendingExecutionResult state = pending.ExecuteTask();
        if (pending.HasError()) return nullptr;
        if (duckdb::PendingQueryResult::IsResultReady(state)) return pending.Execute();
        if (state == PendingExecutionResult::BLOCKED) pending.WaitForTask();
        if (state != PendingExecutionResult::NO_TASKS_AVAILABLE) continue;
        std::this_thread::sleep_for(std::chrono::microseconds(pause_us));
        pause_us = std::min(pause_us + 1, kPauseMaxUs);
    }
}

}  // namespace dlog::duck
