/// Assigns the partitions of topics with partitioning=range, in place of a group's own assignor.
///
/// A partition is *readable* if the group has committed its ancestors up to their barriers, but not
/// the partition itself. Only readable partitions are assigned, so that the group reads each key in
/// order, and so that finished partitions do not count as load. The group rebalances whenever the
/// assigned partitions differ from the readable ones. That needs no state besides the offsets.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "coordination/group/classic_group.h"
#include "coordination/group/step.h"

namespace dlog::coordination {

/// Returns the sorted readable partitions. `topic` must have ranges.
[[nodiscard]] std::vector<std::int32_t> readable_partitions(const Step& step,
                                                            std::string_view group_id,
                                                            const Topics::Topic& topic);

/// Spreads the sorted `partitions` evenly over members, each of which keeps as many of its `owned`
/// ones as it can. With `waits_for_revocation`, a partition that another member owns is left out,
/// as in the cooperative protocol (KIP-429). Returns each member's sorted partitions.
[[nodiscard]] std::vector<std::vector<std::int32_t>> spread_hash_ranges(
    std::span<const std::int32_t> partitions, std::span<const std::vector<std::int32_t>> owned,
    bool waits_for_revocation);

/// Replaces the leader's assignment of the topics with ranges. Both functions ignore the topics
/// that the leader may not describe, because an assignment would reveal their partitions.
void assign_hash_ranges(const Step& step, ClassicGroup& group, const Caller& leader);
/// Whether a stable group needs another assignment of its topics with ranges.
[[nodiscard]] bool has_stale_hash_ranges(const Step& step, const ClassicGroup& group,
                                         const Caller& leader);

}  // namespace dlog::coordination
