/// Refreshes a materialized view or a continuous query, whose topic holds all of its state.
/// `live_refresh.h` describes how the changes are computed. They are stored as follows:
///
/// 1. Read the progress from a header of the topic's last record, unless it is cached.
/// 2. Run the refresh. Its first record in the topic requires the topic's end offset to be
///    unchanged, and its last one carries the new progress. With `on_error = 'skip'`, the records
///    that fail the query are left out (`record_guards.h`), and added to `NAME.errors`.
/// 3. Commit all records as one batch or one transaction. If another writer came first, the log
///    rejects them all and the next call starts over, so each input record takes effect once.
///
/// If the view has a state table (`live_state.h`), every refresh writes its progress there, and the
/// view's topic gets records only when its rows change.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "session/streamsession/live_session.h"
#include "statements/live/progress.h"
#include "streaming/live_plan.h"
#include "streaming/live_refresh.h"

namespace dlog::duck {

/// Returns the columns of the topic that stores the plan's rows.
std::vector<contract::Field> fields_of(const LivePlan& plan);
/// Throws if a view of this name cannot store the plan's rows: it would read its own output, expose
/// encrypted values, or write to an incompatible target.
void check_keepable(contract::Log& log, const std::string& name, const LivePlan& plan);

/// Throws 40001, after which the refresh of the view can be repeated.
[[noreturn]] void reject_outdated_refresh(const contract::Topic& view);

/// State shared by all sessions of this process that refresh a view. `turn` serializes their
/// refreshes.
struct ViewMemory {
    std::mutex turn;
    /// May be ahead of the progress stored in the topic, after refreshes that changed no row.
    live::Progress progress;
    /// The topic that stores the progress, and its end offset at which `progress` is valid.
    std::string topic_id;
    std::optional<std::int64_t> end;
    /// The last progress that this process has written, and when.
    std::string written;
    std::int64_t written_at_ms = 0;
};

/// Not thread-safe. The functions throw on error.
class MaterializedView {
  public:
    /// Throws 42501 unless the user of `outer` owns the view, since its query runs with that user's
    /// privileges.
    MaterializedView(DuckSession& outer, contract::TopicPtr view);

    /// Replans the query if a topic's definition has changed. Call it before each refresh.
    void follow_topics();
    /// Runs one refresh, at the cuts or else at a new snapshot. Returns false if a continuous query
    /// needs further ones to get there. Throws 40001 if another refresh has come first.
    bool refresh(std::optional<InputCuts> cuts);
    /// Returns the cut of the view's topic that holds the result of the last refresh. Throws 40001
    /// if another refresh has followed.
    [[nodiscard]] contract::OffsetRange result_cut();

    [[nodiscard]] const contract::TopicPtr& topic() const { return view_; }
    [[nodiscard]] LiveSession& session() { return session_; }
    [[nodiscard]] Pace& pace() { return pace_; }
    /// `progress` is valid once a refresh has succeeded, and `plan` after `follow_topics`.
    [[nodiscard]] bool has_refreshed() const { return has_refreshed_; }
    [[nodiscard]] const LivePlan& plan() const { return *plan_; }
    [[nodiscard]] const live::Progress& progress() const { return progress_; }

  private:
    void check_plan(const LivePlan& plan);
    /// With `checks_rows`, also skips the records whose rows cannot be stored.
    bool refresh_once(std::optional<InputCuts> cuts, bool checks_rows);
    /// Returns the range of the view's topic, and then that of its state table if it has one.
    [[nodiscard]] std::vector<contract::OffsetRange> own_ranges();
    /// Reloads the progress from the topic if another writer has appended to it.
    void follow_view(const std::vector<contract::OffsetRange>& ranges);
    [[nodiscard]] bool is_ahead_of(const InputCuts& cuts) const;

    LiveSession session_;
    contract::TopicPtr view_;
    contract::TopicPtr state_;  ///< null unless the plan has two stages
    const std::shared_ptr<ViewMemory> memory_;
    std::optional<LivePlan> plan_;
    live::Progress progress_;  ///< after this object's last refresh
    /// The result of that refresh: its cut if it has written nothing, or else the stored progress.
    std::variant<contract::OffsetRange, std::string> result_;
    bool has_refreshed_ = false;
    bool checks_rows_ = false;  ///< whether the next refresh starts with that check
    Pace pace_;
};

}  // namespace dlog::duck
