/// The planner's output, and its JSON form (docs/guides/cluster/autopilot.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::planner {

enum class Action : std::uint8_t {
    kReplaceReplica,
    kCancelMove,
    kReplaceController,
    kMoveReplica,
    kMoveLeader,
    kFillNode,
    kSplit,
    kMerge,
    kLimitClient,
    kLiftLimit,
    /// The planner has found a problem that only an operator can solve.
    kNone,
};

/// Returns a name such as "move-leader".
[[nodiscard]] std::string_view action_name(Action action);

/// True for the actions that protect data or other clients. They proceed even if their record
/// cannot be written yet.
[[nodiscard]] bool is_urgent(Action action);

struct Decision {
    Action action = Action::kNone;
    std::string subject;  ///< Such as "orders partition 3" or "node 2".
    std::string change;   ///< Such as "replicas 1,2,3 to 1,2,4".
    std::string reason;
    /// False if a recent round has reported the same proposal or problem.
    bool is_new = true;

    std::string topic = {};
    TopicId topic_id = {};
    std::int32_t partition = -1;
    /// The revision of the partition's assignment that the planner saw.
    std::int32_t revision = 0;
    /// The new replicas, or the new controllers.
    std::vector<NodeId> nodes = {};
    std::int32_t merged_partition = -1;
    NodeId node = {};  ///< The node to fill.
};

enum class Outcome : std::uint8_t { kProposed, kStarted, kFailed, kBlocked };

[[nodiscard]] std::string_view outcome_name(Outcome outcome);

/// Returns the value of a record in the topic `__autopilot`.
[[nodiscard]] std::string decision_json(const Decision& decision, Outcome outcome, Timestamp time,
                                        NodeId controller);

/// The autopilot's status as JSON values, each with the name of its section.
using StatusEntries = std::vector<std::pair<std::string, std::string>>;
inline constexpr std::string_view kSummarySection = "autopilot";
inline constexpr std::string_view kNodesSection = "nodes";
inline constexpr std::string_view kLimitsSection = "limits";
/// The proposals and problems of the last round.
inline constexpr std::string_view kPendingSection = "pending";
/// The latest records of `__autopilot`, oldest first.
inline constexpr std::string_view kDecisionsSection = "decisions";
inline constexpr std::int32_t kShownDecisionsMax = 500;
/// JSON strings that say what is missing.
inline constexpr std::string_view kWarningsSection = "warnings";

/// Returns one JSON object with the summary, and an array for each other section.
[[nodiscard]] std::string status_json(const StatusEntries& entries);

/// Formats a rate as in "12.3 MB/s".
[[nodiscard]] std::string rate_text(double bytes_per_second);
/// Formats a fraction as in "12 %".
[[nodiscard]] std::string percent_text(double fraction);
[[nodiscard]] std::string node_text(NodeId node);

}  // namespace dlog::planner
