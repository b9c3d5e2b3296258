/// Partition assignors, which run on the group leader. The names and rules are those of Kafka's
/// Java client and librdkafka, so that a group can mix clients.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::client {

using TopicPartitions = std::map<std::string, std::vector<std::int32_t>>;

/// The subscription that a consumer sends when it joins (ConsumerProtocolSubscription).
struct Subscription {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::vector<std::string> topics;
    /// The partitions that the member owns, and the generation that assigned them (-1 if unknown).
    TopicPartitions owned;
    std::int32_t generation = -1;
};

/// The partition count of each topic. Topics that do not exist are omitted.
using PartitionCounts = std::map<std::string, std::int32_t>;
/// By member id. Every member is included.
using Assignments = std::map<std::string, TopicPartitions>;

inline constexpr std::string_view kRangeName = "range";
inline constexpr std::string_view kCooperativeStickyName = "cooperative-sticky";

/// For each topic, gives consecutive partitions to its subscribers, as evenly as possible, in the
/// order of their instance ids, then of their member ids.
[[nodiscard]] Assignments assign_range(std::vector<Subscription> members,
                                       const PartitionCounts& counts);

/// Balances as evenly as the subscriptions allow, and moves as few partitions as possible. A
/// partition that another member still owns stays unassigned: that member revokes it and rejoins,
/// and the next round assigns it (KIP-429).
[[nodiscard]] Assignments assign_cooperative_sticky(const std::vector<Subscription>& members,
                                                    const PartitionCounts& counts);

/// The partitions of `all` that are not in `some`.
[[nodiscard]] TopicPartitions without(const TopicPartitions& all, const TopicPartitions& some);

}  // namespace dlog::client
