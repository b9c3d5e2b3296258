/// Removes what the catalog no longer needs to keep:
/// 1. Dropped topics after their history period, and new topics whose creator has ended.
/// 2. Dropped topics beyond the limits (schema/dropped_limits.h). The owner with the largest share
///    loses the oldest first, so that a test suite does not displace the tables of other users.
///    The latest DROP is kept whatever its size.
/// 3. Earlier definitions after their history period.
/// 4. The oldest definitions of the owner with the largest history, while all exceed their budget.
///
/// Topics that were dropped together are deleted together in step 2, because a table cannot be
/// restored without its sequences and constraint topics. A pending topic is never deleted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>

#include "base/hybrid_time.h"
#include "metadata/catalog/changes.h"

namespace dlog::metadata {

/// A definition is kept at least this long after it is replaced, for snapshots that are in use.
inline constexpr std::int64_t kHistoryPeriodMsMin = 300'000;
/// A new topic that is not prepared within this time is deleted, even if its creator still runs.
inline constexpr std::int64_t kNewTopicAgeMsMax = 86'400'000;

struct Sweep {
    /// Physical time, which a wrong clock on one node does not move.
    HybridTime now = {};
    /// The budget for all histories, and separately for the settings of all dropped topics. Set by
    /// the controller.
    std::int64_t bytes_max = INT64_MAX;
    /// The nodes that have been unreachable for so long that their transactions have failed.
    std::set<NodeId> lost_nodes = {};
};

struct Swept {
    std::size_t deleted_topics = 0;
    std::size_t expired_versions = 0;
    /// When the next sweep is due if the state does not change; kHybridTimeMax for never.
    HybridTime next = kHybridTimeMax;
    /// The nodes that have new topics.
    std::set<NodeId> creators = {};
};
using SweepReply = std::expected<Swept, Rejection>;

[[nodiscard]] Decision<SweepReply> decide(const State& state, const Sweep& request,
                                          const Defaults& defaults);

/// Returns the request that frees the oldest dropped or truncated records of a partition that
/// `node` holds, or nullopt if there are none. That deletes all replicas, so most must be on `full`
/// nodes.
[[nodiscard]] std::optional<Purge> purge_for_space(const State& state, NodeId node,
                                                   const std::set<NodeId>& full);

}  // namespace dlog::metadata
