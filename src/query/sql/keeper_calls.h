/// Answers what an engine asks the log between statements, to keep its tables up to date.
#pragma once

#include <memory>

#include "port/sync.h"
#include "port/task.h"
#include "sql/engine_link.h"
#include "sql/log_calls.h"
#include "sql/rights.h"

namespace dlog::sql {

class EngineLane;

/// It only reads, in the name of a user who has had a session on the lane: all of these have the
/// same rights. The user's present rules and quotas hold. Belongs to the lane's core.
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
    static port::Task<void> finish(std::unique_ptr<LogCalls> calls, port::Gate::Hold hold);

    EngineLane& lane_;
    std::unique_ptr<LogCalls> calls_;
};

}  // namespace dlog::sql
