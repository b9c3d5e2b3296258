/// Answers what an engine asks the log between statements, to keep its tables and column
/// files up to date.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/requests/log_calls.h"
#include "supervisor/privileges.h"

namespace dlog::supervisor {

class EngineLane;

/// It only reads, in the name of a user who has had a session on the lane: all of these have the
/// same rights. The user's present rules and quotas hold. An engine that makes column files
/// although nobody runs SQL reads as the node's owner. Belongs to the lane's core.
class KeeperCalls {
  public:
    explicit KeeperCalls(EngineLane& lane) : lane_(lane) {}

    /// A session has begun. Its user takes the place of one who has lost a right.
    void offer(const Rights& rights);
    /// As `LogCalls::ask`.
    [[nodiscard]] bool ask(FromEngine question);
    /// The process has gone, or the user is replaced.
    void close();

  private:
    void read_as(const Rights& rights);
    /// Returns why the question is not passed on, if there is a reason.
    [[nodiscard]] std::optional<contract::Error> refusal_of(const ipc::ToNode& message);
    static port::Task<void> finish(std::unique_ptr<LogCalls> calls, port::Gate::Hold hold);

    EngineLane& lane_;
    std::unique_ptr<LogCalls> calls_;
    std::int64_t last_cursor_ = 0;
    /// The cursors up to this number belonged to an earlier user.
    std::int64_t last_lost_cursor_ = 0;
};

}  // namespace dlog::supervisor
