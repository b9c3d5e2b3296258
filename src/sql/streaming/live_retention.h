/// Keeps a refresh from recomputing a time window after retention has deleted some of its records.
///
/// 1. Count the new records of each refresh by their event time
/// (`statements/live/record_counts.h`).
/// 2. Before windows are recomputed, check in the time index whether a deleted record can be recent
///    enough to belong to one. That is rare.
/// 3. If so, count the remaining records. The windows that start before the end of the newest span
///    with missing records are *incomplete*. In an interval join, so are those that a missing
///    record of the other log could have matched. A missing record from the future instead makes
///    the windows from its time on incomplete, so that the present ones go on.
/// 4. An incomplete window keeps its row. A new record for it fails the query, and so does its
///    emission by EMIT FINAL.
///
/// A view stops if it has lost records that no count covers, or the progress that has the counts.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "statements/live/progress.h"
#include "streaming/live_inputs.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

inline constexpr const char* kRecreateHint =
    "Save the rows that you need with AT (TIMESTAMP => now()). Then drop the view, and create it "
    "again.";

/// Returns the logs of a first stage whose deleted records would stop the view.
std::vector<contract::TopicPtr> unchecked_logs(const LivePlan& plan);

/// Counts only if `LivePlan::counted` is set. The constructor's arguments must outlive it.
class WindowRetention {
  public:
    WindowRetention(LiveSession& session, const LivePlan& plan, LiveInputs& inputs,
                    live::Progress& progress)
        : session_(session), plan_(plan), inputs_(inputs), progress_(progress) {}

    // Call these three before `LiveInputs::pin`.

    /// Throws if a refresh would lose or shrink stored windows without noticing.
    void check_stored_windows() const;
    /// Whether the result may be replaced by that of the remaining records.
    [[nodiscard]] bool can_rebuild() const;
    /// Whether a restart could lose counts that a window needs, unless the progress is stored now.
    [[nodiscard]] bool must_store_counts() const;

    /// Step 1. Call it once in each refresh, after `LiveInputs::pin`. `was_running` is false in the
    /// first refresh, and in a rebuild.
    void count_new_records(bool was_running);
    /// Steps 2 and 3, for the records from the time `since` on. Returns the time before which
    /// windows are incomplete, or kNoTime.
    [[nodiscard]] std::int64_t incomplete_before(std::int64_t since);
    /// The windows that end after this future time are incomplete too. Set by `incomplete_before`.
    [[nodiscard]] std::optional<std::int64_t> incomplete_after() const { return incomplete_after_; }

    /// Throws if records have been deleted from a log that is not counted.
    void expect_losses_known() const;
    /// Restricts a SELECT to the windows that start at or after `time`, unless that is kNoTime.
    void keep_starting_from(duckdb::SelectNode& select, std::int64_t time) const;
    /// Fails for each new record of an incomplete window that is open at `closed`. Returns the
    /// oldest time of the others, if a view skips failed records.
    std::optional<std::int64_t> check_new_records(std::int64_t before, std::int64_t closed);
    /// Throws if one of the session windows that `sessions` selects may have lost records. No
    /// record before `since` belongs to them.
    void expect_complete_sessions(const duckdb::SelectNode& sessions, std::int64_t since);
    /// Takes the sessions that end after `incomplete_after`, and lowers it to their start.
    void include_sessions(const duckdb::SelectNode& sessions);
    /// Throws if a record from the time `since` on has been deleted.
    void expect_complete(std::int64_t since);
    [[noreturn]] void reject_incomplete() const;

  private:
    [[nodiscard]] live::RecordCounts& counts_of(std::size_t source);
    void count(std::size_t source, bool was_running);
    [[nodiscard]] std::optional<std::int64_t> first_start(const duckdb::SelectNode& sessions);
    /// Returns the end of the newest span from `since` on in which the log has lost records. A span
    /// in the future lowers `incomplete_after_` instead.
    [[nodiscard]] std::int64_t lost_before(std::size_t source, std::int64_t since);

    LiveSession& session_;
    const LivePlan& plan_;
    LiveInputs& inputs_;
    live::Progress& progress_;
    std::optional<std::int64_t> incomplete_after_;
};

}  // namespace dlog::duck
