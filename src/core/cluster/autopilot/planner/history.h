/// The state that the planner keeps between rounds. Its times count rounds, so that one setting,
/// the interval, scales all of them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "autopilot/planner/observation.h"
#include "base/ids.h"
#include "base/time.h"

namespace dlog::planner {

using Round = std::int64_t;

/// Traffic is measured for this long before it justifies a decision.
inline constexpr Round kWindowRounds = 30;
/// After a move, a partition stays for this long. The time doubles if it moves again soon.
inline constexpr Round kCooldownRounds = 180;
/// A node is flapping after this many failures within `Settings::lost_after`.
inline constexpr std::size_t kFlappingFailures = 3;

struct PartitionHistory {
    /// Exponential moving averages over about `kWindowRounds`.
    double produce_rate = 0;
    double fetch_rate = 0;
    Round samples = 0;
    /// For how many consecutive rounds it has been above its topic's split threshold.
    Round hot_rounds = 0;
    /// The round in which the planner last moved it, or 0.
    Round moved_in = 0;
    Round cooldown = 0;
};

struct TopicHistory {
    std::vector<PartitionHistory> partitions;
    Round next_range_change = 0;
    /// For how many consecutive rounds its clients' unsmoothed traffic has been above
    /// `Settings::imbalance_min`, and below `idle_rate`.
    Round busy_rounds = 0;
    Round idle_rounds = 0;
};

/// A topic with less traffic is idle. It needs a hundred times as much to be busy.
[[nodiscard]] inline double idle_rate(const Settings& settings) {
    return settings.imbalance_min / 100;
}

enum class Health : std::uint8_t { kUp, kFlapping, kDown, kLost };

struct NodeHistory {
    LeaderEpoch epoch;
    Health health = Health::kUp;
    std::optional<Instant> down_since = {};
    std::vector<Instant> failures = {};
    /// It came up in the last round, with its former epoch.
    bool has_returned = false;
    /// For how many consecutive rounds its unsmoothed traffic has been above the mean.
    Round busy_rounds = 0;
    /// The last round in which a replica was leaving it.
    Round drained_in = 0;
    Round next_fill = 0;
};

struct History {
    /// Starts the next round, and forgets the nodes and topics that no longer exist.
    void observe(const Observation& seen, const Settings& settings);

    Round round = 0;
    /// The rounds since a node last failed, restarted, joined, or sent no report.
    Round calm_rounds = 0;
    std::map<NodeId, NodeHistory> nodes;
    std::unordered_map<TopicId, TopicHistory, IdHash> topics;
};

}  // namespace dlog::planner
