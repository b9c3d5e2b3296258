/// Keeps a refresh from recomputing a time window after retention has deleted some of its records.
///
/// 1. Count the new records of each refresh by their event time (`live/record_counts.h`).
/// 2. Before windows are recomputed, check in the time index whether a deleted record can be recent
///    enough to belong to one. That is rare.
/// 3. If so, count the remaining records. The windows that start before the end of the newest span
///    with missing records are *incomplete*.
/// 4. An incomplete window keeps its row. A new record for it fails the query, and so does its
///    emission by EMIT FINAL.
#pragma once

#include <cstdint>
#include <optional>

#include "live/progress.h"
#include "streaming/live_inputs.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

/// Does nothing unless `LivePlan::counted` is set. The constructor's arguments must outlive it.
class WindowRetention {
  public:
    WindowRetention(LiveSession& session, const LivePlan& plan, LiveInputs& inputs,
                    live::Progress& progress)
        : session_(session), plan_(plan), inputs_(inputs), progress_(progress) {}

    /// Step 1. Call it once in each refresh, after `LiveInputs::pin`.
    void count_new_records();
    /// Steps 2 and 3, for the records from the time `since` on. Returns the time before which
    /// windows are incomplete, or kNoTime.
    [[nodiscard]] std::int64_t incomplete_before(std::int64_t since);

    /// Restricts a SELECT of the windows to the complete ones.
    void keep_complete(duckdb::SelectNode& select, std::int64_t before) const;
    /// Fails for each new record of an incomplete window that is open at `closed`. Returns the
    /// oldest time of the others, if a view skips failed records.
    std::optional<std::int64_t> check_new_records(std::int64_t before, std::int64_t closed);
    /// Throws if one of the session windows that `sessions` selects may have lost records. No
    /// record before `since` belongs to them.
    void expect_complete_sessions(const duckdb::SelectNode& sessions, std::int64_t since);
    /// Throws if a record from the time `since` on has been deleted.
    void expect_complete(std::int64_t since);

  private:
    LiveSession& session_;
    const LivePlan& plan_;
    LiveInputs& inputs_;
    live::Progress& progress_;
};

/// Throws the error of a view that could only recompute its windows from the remaining records.
[[noreturn]] void reject_dropped_windows(const LivePlan& plan, const std::string& topic);

}  // namespace dlog::duck
