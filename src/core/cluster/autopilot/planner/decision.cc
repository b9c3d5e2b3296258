#include "autopilot/planner/decision.h"

#include <algorithm>
#include <iterator>

#include "base/decimal.h"
#include "base/json.h"
#include "base/size_text.h"
#include "base/time_text.h"

namespace dlog::planner {

std::string_view action_name(Action action) {
    constexpr std::string_view kNames[] = {"replace-replica", "cancel-move", "replace-controller",
                                           "move-replica",    "move-leader", "fill-node",
                                           "split",           "merge",       "limit-client",
                                           "lift-limit",      "none"};
    static_assert(std::size(kNames) == std::to_underlying(Action::kNone) + 1);
    return kNames[std::to_underlying(action)];
}

bool is_urgent(Action action) {
    return action == Action::kReplaceReplica || action == Action::kCancelMove ||
           action == Action::kReplaceController || action == Action::kLimitClient ||
           action == Action::kLiftLimit;
}

std::string_view outcome_name(Outcome outcome) {
    constexpr std::string_view kOutcomes[] = {"proposed", "started", "failed", "blocked"};
    static_assert(std::size(kOutcomes) == std::to_underlying(Outcome::kBlocked) + 1);
    return kOutcomes[std::to_underlying(outcome)];
}

std::string decision_json(const Decision& decision, Outcome outcome, Timestamp time,
                          NodeId controller) {
    const bool has_topic = !decision.topic.empty();
    return json_object({{"time", json_string(utc_text(time))},
                        {"controller", std::to_string(controller.value)},
                        {"state", json_string(outcome_name(outcome))},
                        {"action", json_string(action_name(decision.action))},
                        {"subject", json_string(decision.subject)},
                        {"change", json_string(decision.change)},
                        {"reason", json_string(decision.reason)},
                        {"topic", has_topic ? json_string(decision.topic) : "null"},
                        {"partition", has_topic ? std::to_string(decision.partition) : "null"}});
}

std::string status_json(const StatusEntries& entries) {
    const auto section = [&](std::string_view wanted) {
        std::vector<std::string> values;
        for (const auto& [name, value] : entries) {
            if (name == wanted) values.push_back(value);
        }
        return values;
    };
    const std::vector<std::string> summary = section(kSummarySection);
    return json_object({{kSummarySection, summary.empty() ? "null" : summary.front()},
                        {kNodesSection, json_array(section(kNodesSection))},
                        {kLimitsSection, json_array(section(kLimitsSection))},
                        {kPendingSection, json_array(section(kPendingSection))},
                        {kDecisionsSection, json_array(section(kDecisionsSection))},
                        {kWarningsSection, json_array(section(kWarningsSection))}});
}

std::string rate_text(double bytes_per_second) {
    return size_text(static_cast<std::uint64_t>(std::clamp(bytes_per_second, 0.0, 1e18))) + "/s";
}

std::string percent_text(double fraction) {
    return decimal(fraction * 100, 0) + " %";
}

std::string node_text(NodeId node) {
    return "node " + std::to_string(node.value);
}

}  // namespace dlog::planner
