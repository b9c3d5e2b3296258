/// One refresh of a live query: from the new records of its inputs to the changes of its rows.
#pragma once

#include <cstdint>
#include <vector>

#include "streaming/live_plan.h"
#include "streaming/live_rows.h"
#include "streaming/live_session.h"
#include "contract/pause.h"
#include "live/progress.h"

namespace dlog::duck {

struct RefreshOptions {
    /// The rows that were written are never taken back, not even if their records are deleted.
    bool only_appends = false;
    /// The most offsets of one log that are read, unless the whole query runs.
    std::int64_t records_most = 1'000'000;
    /// For a query that `only_appends`: the records that are there count as read.
    bool skips_records = false;
};

struct Refreshed {
    live::Progress progress;
    bool has_worked = false;
    /// The inputs had more records than one refresh takes.
    bool is_behind = false;
    std::vector<contract::Pause::Watched> watched = {};
};

/// Changes the store from the answer at `progress` to that at the returned progress. Throws. All
/// queries have run before the first change, unless the plan only adds rows.
Refreshed refresh(LiveSession& session, const LivePlan& plan, live::Progress progress,
                  LiveStore& store, const RefreshOptions& options);

/// Decides how long a live query rests between two refreshes, so that it takes at most half of a
/// core, and a fifth if it runs as a whole.
class Pace {
  public:
    contract::Pause after(const LivePlan& plan, const Refreshed& refreshed, std::int64_t took_ms);

  private:
    std::int64_t last_took_ms_ = 0;
};

/// For durations. Only differences have a meaning.
std::int64_t steady_ms();

}  // namespace dlog::duck
