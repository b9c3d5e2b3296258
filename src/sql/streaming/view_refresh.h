/// Brings a materialized view up to date, together with the views that it reads.
///
/// Views refresh independently, so their latest rows belong to different snapshots. A view that
/// combines an input view with any other input therefore refreshes in *rounds*, as REFRESH does:
///
/// 1. Lock the view, and then all views upstream of it, against other refreshes.
/// 2. Take one snapshot of their base tables. None of the views can have passed it.
/// 3. Refresh each view in dependency order, and unlock it. It reads base tables at the snapshot,
///    and each input view at the cut that its refresh in this round has left.
///
/// This session runs the whole round if all the views have one owner. Otherwise the node runs steps
/// 1 to 3 for the upstream views, each in a session of its owner (`supervisor/view_round.h`).
///
/// A round stores nothing of its own, so after any failure the next one starts at a new snapshot.
/// The locks only prevent retries: a view rejects cuts that it has passed, and the log rejects an
/// outdated refresh. A view with a single input needs no round, because each state of that input
/// has existed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "contract/locks.h"
#include "contract/pause.h"
#include "statements/live/round.h"
#include "streaming/materialized_view.h"

namespace dlog::duck {

/// Not thread-safe. The functions throw on error.
class ViewRefresh {
  public:
    enum class Kind : std::uint8_t {
        kAutomatic,  ///< Follows the inputs, and skips a refresh if they are idle.
        kRequested,  ///< Must include each acknowledged write, through all input views.
    };

    /// `outer` must outlive this object.
    ViewRefresh(DuckSession& outer, contract::TopicPtr view, Kind kind);

    /// Makes one attempt. Returns true if the view has caught up.
    bool attempt();
    /// Returns how long to wait before the next attempt.
    [[nodiscard]] const contract::Pause& pause() const { return pause_; }
    [[nodiscard]] const MaterializedView& view() const { return view_; }

  private:
    bool refresh();
    /// Returns the upstream views in dependency order, or nullopt if one has another owner.
    [[nodiscard]] std::optional<std::vector<MaterializedView*>> find_upstream();
    /// Both functions run the round up to this view, and return the cuts of its inputs.
    [[nodiscard]] InputCuts refresh_here(const std::vector<MaterializedView*>& upstream,
                                         contract::Locks* locks);
    [[nodiscard]] InputCuts refresh_through_node();

    DuckSession& outer_;
    const Kind kind_;
    MaterializedView view_;
    std::map<std::string, std::unique_ptr<MaterializedView>> upstream_;  ///< by topic id
    /// The minimum pause that the upstream views of this attempt need.
    std::int64_t upstream_rest_ms_ = 0;
    /// The time since which every attempt has met a conflict.
    std::optional<std::int64_t> rejected_since_ms_;
    contract::Pause pause_;
};

/// Runs step 3 for one view, which the node has locked. Returns the end of its result.
std::int64_t refresh_in_round(DuckSession& outer, contract::TopicPtr view,
                              const live::Round& round);

}  // namespace dlog::duck
