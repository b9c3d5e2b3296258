/// The rules of all files with their states, and how states outlive a reload, a restart and a
/// failover.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "alerting/query_response.h"
#include "alerting/rule_file.h"
#include "alerting/rule_state.h"
#include "base/time.h"

namespace dlog::alerting {

using RuleStatePtr = std::shared_ptr<const RuleState>;

struct GroupState {
    struct Entry {
        RuleStatePtr state;
        Duration took = {};  ///< by the last evaluation
    };
    GroupPtr group;
    std::vector<Entry> rules = {};  ///< in the group's order
};

/// A copy shares the states, which never change, and so it is cheap.
using RuleSet = std::vector<GroupState>;

struct Reloaded {
    RuleSet rules;
    /// The states of rules that are gone.
    std::vector<RuleStatePtr> removed;
};

/// A rule keeps its state if `old` has one with the same name and labels, in any group.
[[nodiscard]] Reloaded reload(const RuleSet& old, const std::vector<GroupPtr>& groups);

// Restoring takes three queries: the first one now, and the other two at `restore_time`.

/// Finds when rules were last evaluated, up to an hour ago.
inline constexpr std::string_view kLastSeenQuery =
    "max(timestamp(ALERTS_FOR_STATE) or max_over_time(timestamp(ALERTS_FOR_STATE)[1h:1m]))";
inline constexpr std::string_view kActiveAtQuery = "ALERTS_FOR_STATE";
inline constexpr std::string_view kSeenAtQuery = "timestamp(ALERTS)";

/// A time at which a query still sees the alerts that were active last, but none that was resolved.
/// Returns nothing if there were no alerts.
[[nodiscard]] std::optional<Timestamp> restore_time(const Vector& last_seen, Timestamp now);

/// Returns `rules` with the alerts that the results tell of. An alert belongs to the rule of its
/// name whose constant labels it has; if there are several, to the one with the most.
[[nodiscard]] RuleSet restored(RuleSet rules, const Vector& active_at, const Vector& seen_at,
                               Timestamp now, const Externals& externals);

/// Finds the alerts that have fired in the last hour, with the times at which they became active.
inline constexpr std::string_view kFiredQuery =
    "last_over_time(ALERTS_FOR_STATE[1h]) and ignoring (alertstate) "
    "last_over_time(ALERTS{alertstate='firing'}[1h])";

/// Passes each alert in the result of kFiredQuery to `RuleState::restore_fired`.
[[nodiscard]] RuleSet with_fired(RuleSet rules, const Vector& fired, Timestamp now,
                                 const Externals& externals);

}  // namespace dlog::alerting
