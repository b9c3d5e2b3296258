/// Server-side assignors (KIP-848), which assign partitions to group members.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace dlog::coordination {

/// Partitions by topic. Each list is sorted, free of duplicates and not empty.
using PartitionSet = std::map<TopicId, std::vector<std::int32_t>>;

struct AssignorTopic {
    TopicId id;
    std::int32_t partition_count = 0;
};
struct AssignorMember {
    std::string_view id;
    std::optional<std::string_view> instance_id;
    /// The subscribed topics, as sorted, unique indexes into the assignor's `topics` argument.
    std::vector<std::uint32_t> topics;
    /// The member's previous assignment, which may contain invalid partitions. Never null.
    const PartitionSet* current = nullptr;
};

/// Returns one entry per member, in the order of `members`. Each partition of a subscribed topic is
/// assigned to one of its subscribers. The result is deterministic.
using Assignor = std::vector<PartitionSet>(std::span<const AssignorTopic> topics,
                                           std::span<const AssignorMember> members);

/// Balances partitions across members with minimal movement. With identical subscriptions,
/// partition counts differ by at most one and the fewest possible partitions move. Otherwise, no
/// single partition could move to a member with at least two fewer, unless the search stops at its
/// round limit, as in Kafka.
Assignor assign_uniformly;
/// Assigns each subscriber of a topic a range of its partitions. Members have the same order for
/// all topics: static members by instance id, then the others by member id. Topics with the same
/// partition count and the same subscribers are therefore assigned identically.
Assignor assign_ranges;

/// Returns null if no assignor has this name.
[[nodiscard]] Assignor* find_assignor(std::string_view name);

}  // namespace dlog::coordination
