/// A materialized view or a continuous query, refreshed in its topic. The topic is all of its
/// state: each refresh writes its changes and its progress as one batch or one transaction, on the
/// condition that the topic has not grown since it was read.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "streaming/live_plan.h"
#include "streaming/live_refresh.h"
#include "streaming/live_session.h"
#include "contract/pause.h"
#include "live/progress.h"

namespace dlog::duck {

/// The columns of the topic that takes the plan's rows.
std::vector<contract::Field> fields_of(const LivePlan& plan);
/// Throws if a view of this name could not keep the plan's rows: it would read itself, or show
/// encrypted values, or its target does not take them.
void check_keepable(contract::Log& log, const std::string& name, const LivePlan& plan);

/// All sessions of this process that refresh a view share it, and refresh one after the other.
struct ViewMemory {
    std::mutex turn;
    /// It may be ahead of the topic's last record, by refreshes that have changed no row.
    live::Progress progress;
    /// The end of the topic at which `progress` holds.
    std::optional<std::int64_t> end;
    /// The last progress that this process has written, and when.
    std::string written;
    std::int64_t written_at_ms = 0;
};

/// For one thread at a time. Its functions throw.
class KeptView {
  public:
    /// Throws 42501 unless the user of `outer` owns the view: its query runs with that user's
    /// rights.
    KeptView(DuckSession& outer, contract::TopicPtr view);

    /// Takes new records in. Returns true if the view has all that were there when the call began.
    bool refresh_once();
    /// The wait before the next call.
    [[nodiscard]] const contract::Pause& pause() const { return pause_; }
    /// These two are known once a refresh has succeeded.
    [[nodiscard]] bool has_refreshed() const { return has_refreshed_; }
    [[nodiscard]] const LivePlan& plan() const { return *plan_; }
    [[nodiscard]] const live::Progress& progress() const { return progress_; }

  private:
    /// Makes the plan anew if a topic has changed.
    void follow_topics();
    void check_plan();
    /// Finds the progress of the last refresh, if somebody else has written since.
    void follow_view(const contract::OffsetRange& range);
    bool write_refresh();

    LiveSession session_;
    contract::TopicPtr view_;
    const std::shared_ptr<ViewMemory> memory_;
    std::optional<LivePlan> plan_;
    live::Progress progress_;  ///< after this object's last refresh
    /// Since when the log refuses refreshes although readers see no new record.
    std::optional<std::int64_t> refused_since_ms_;
    bool has_refreshed_ = false;
    Pace pace_;
    contract::Pause pause_;
};

}  // namespace dlog::duck
