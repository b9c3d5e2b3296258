/// Incremental view maintenance for live queries: materialized views, continuous queries and
/// subscriptions. A refresh turns the inputs' new records into changes of the stored result.
///
/// 1. Plan (`live_plan.h`). Choose the row keys and a strategy. Replan when a topic is redefined.
/// 2. Pin (`live_inputs.h`). Fix each input at its cut of one snapshot, for all queries of the
///    refresh. The records that the cuts in `live::Progress` do not show are new
///    (`statements/live/cut_delta.h`). Only an append-only result takes a large backlog in several
///    refreshes.
/// 3. Validate. Recompute everything if the plan's shape changed or an input lost records.
///    Append-only and EMIT FINAL results are never recomputed. Of windows that have outlived some
///    of their records, only the complete ones are (`live_retention.h`).
/// 4. Close windows (EMIT FINAL, WITHIN). Advance the watermark, and set late records aside.
///    EMIT FINAL then writes the windows that have just closed, and skips step 5.
/// 5. Apply the changes with the cheapest strategy that the changed inputs allow:
///    - Merge: run the query on the delta of its FROM. Append the rows, or add the partial
///      aggregates to each group's stored states and subtract those of removed rows.
///    - Touched: recompute the rows, groups or session windows that the changes affect, and
///      delete those that no longer exist.
///      Windows whose records have been deleted are left alone (`live_retention.h`).
///    - Ranks: merge the new rows into the first N of their partitions (`live_ranking.h`).
///    - Whole: rerun the query and write the difference. This is also the fallback if too many
///      keys changed, or if a keyed input no longer has the history of its old rows.
///    If the plan has two stages, this changes its state, from which the rows follow
///    (`live_state.h`).
/// 6. Commit, in the caller. A view writes the changes and the new progress atomically
///    (`materialized_view.h`). A subscription keeps both in memory.
///
/// Invariants:
/// - The stored rows are the query's result at the cuts in the progress, except that closed
///   windows and appended rows never change, and that windows outlive their records.
/// - A strategy that falls back to another one does so before it changes a stored row.
/// - A refresh never decreases `Progress::closed`. Only a plan with a clock closes windows.
/// - A refresh that throws leaves the caller's progress unchanged, because it works on a copy.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "contract/pause.h"
#include "session/streamsession/live_session.h"
#include "statements/live/progress.h"
#include "streaming/live_inputs.h"
#include "streaming/live_plan.h"
#include "streaming/live_rows.h"

namespace dlog::duck {

struct RefreshOptions {
    /// Written rows are never retracted, even if their source records are deleted.
    bool only_appends = false;
    /// With `only_appends`: the maximum number of offsets read from one log.
    std::int64_t records_max = 1'000'000;
    /// With `only_appends` or EMIT FINAL: marks the existing records as read without processing
    /// them.
    bool skips_records = false;
    /// Whether the result must keep its windows when records are deleted, or else fail.
    bool is_stored = false;
    /// The state table, if the plan has a `state`.
    LiveStore* state = nullptr;
};

struct Refreshed {
    live::Progress progress;
    bool has_worked = false;
    /// Whether the progress must be stored even if no row has changed.
    bool must_store = false;
    /// Whether the inputs had more new records than one refresh processes.
    bool is_behind = false;
    /// Whether the result can change with the passing of time alone.
    bool is_timed = false;
    /// The wall-clock time at which the idle timeout needs a refresh, even without new records.
    std::optional<std::int64_t> due_at_us = {};
    std::vector<contract::Pause::Watched> watched = {};
};

/// Updates the store from the result at `progress` to the result at the returned progress. All
/// queries of the inputs run before the first change of a row, unless the plan only adds rows.
/// Throws on error.
Refreshed refresh(LiveSession& session, const LivePlan& plan, InputCuts cuts,
                  live::Progress progress, LiveStore& store, const RefreshOptions& options);

/// Chooses the pause between refreshes, so that a live query uses at most half of a CPU core, or a
/// fifth if it is fully recomputed each time.
class Pace {
  public:
    /// Whether the next refresh would do nothing. It is then skipped, because its snapshot may
    /// involve the whole cluster. Call it before each refresh. Throws on error.
    [[nodiscard]] bool is_idle(LiveSession& session);
    void after(const LivePlan& plan, const Refreshed& refreshed, std::int64_t took_ms);
    /// Valid after `after`, or if `is_idle` is true.
    [[nodiscard]] const contract::Pause& pause() const { return pause_; }

  private:
    contract::Pause pause_;
    std::int64_t last_took_ms_ = 0;
    /// The end of the last refresh, if it has worked.
    std::optional<std::int64_t> worked_at_ms_;
    bool can_idle_ = false;
    std::optional<std::int64_t> due_at_us_;
    /// The inputs' offsets before this refresh. A cut's end omits open transactions at the end of
    /// the log, so a wait for a different offset than the cut's could return at once, forever.
    std::optional<std::vector<contract::Pause::Watched>> offsets_;
};

/// A monotonic clock in milliseconds, for measuring durations.
std::int64_t steady_ms();

}  // namespace dlog::duck
