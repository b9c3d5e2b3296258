/// The rules of all files and their states. Carries states across a reload, restart or failover.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "telemetry/promql/alerting/query_response.h"
#include "telemetry/promql/alerting/rule_file.h"
#include "telemetry/promql/alerting/rule_state.h"

namespace dlog::alerting {

using RuleStatePtr = std::shared_ptr<const RuleState>;

struct GroupState {
    struct Entry {
        RuleStatePtr state;
        Duration took = {};  ///< duration of the last evaluation
    };
    GroupPtr group;
    std::vector<Entry> rules = {};  ///< in the group's order
};

/// Cheap to copy, because copies share the immutable rule states.
using RuleSet = std::vector<GroupState>;

struct Reloaded {
    RuleSet rules;
    /// The states of the rules that the reload removed.
    std::vector<RuleStatePtr> removed;
};

/// A rule keeps its state if `old` has one with the same name and labels, in any group.
[[nodiscard]] Reloaded reload(const RuleSet& old, const std::vector<GroupPtr>& groups);

// Restoring alert state takes three queries: the first is evaluated at the current time, and the
// other two at `restore_time`.

/// Finds when rules were last evaluated, up to an hour ago.
inline constexpr std::string_view kLastSeenQuery =
    "max(timestamp(ALERTS_FOR_STATE) or max_over_time(timestamp(ALERTS_FOR_STATE)[1h:1m]))";
inline constexpr std::string_view kActiveAtQuery = "ALERTS_FOR_STATE";
inline constexpr std::string_view kSeenAtQuery = "timestamp(ALERTS)";

/// Returns a query time at which the most recently active alerts are still visible, but resolved
/// ones are not. Returns nothing if there were no alerts.
[[nodiscard]] std::optional<Timestamp> restore_time(const Vector& last_seen, Timestamp now);

/// Returns `rules` with the alerts from the query results restored. An alert belongs to the rule
/// whose name and constant labels match it; of several, the one with the most labels wins.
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
