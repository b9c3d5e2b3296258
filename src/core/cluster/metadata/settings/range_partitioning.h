/// The controller's rules for topics with partitioning=range
/// (docs/guides/cluster/dynamic-partitions.md). Their layout is the setting partition.ranges, which
/// a request can set only on a mirror or restored topic. `snapshots/splits/sealer.h` explains the
/// steps of a split or merge.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "base/hash_ranges.h"
#include "metadata/controller.h"
#include "metadata/state.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

[[nodiscard]] bool is_range_partitioned(const ConfigMap& topic);
/// Returns null unless the topic has partitioning=range.
[[nodiscard]] HashRangesPtr hash_ranges_of(const ConfigMap& topic);

/// Returns an error message if partitioning=range conflicts with another setting. `is_compacted`
/// is the effective cleanup policy.
[[nodiscard]] std::expected<void, std::string> check_range_partitioning(TopicSpec topic,
                                                                        bool is_compacted);
/// Gives a new topic its layout, if it needs one.
[[nodiscard]] std::expected<void, std::string> begin_hash_ranges(const std::string& name,
                                                                 std::int32_t partition_count,
                                                                 ConfigMap& configs);
/// Carries the topic's layout over to its `next` settings.
[[nodiscard]] std::expected<void, std::string> keep_hash_ranges(const TopicState& topic,
                                                                ConfigMap& next);

/// Returns the request that splits one partition or merges two. Its reply means that the change has
/// begun; the controller completes it. It fails if the partition count has changed meanwhile.
[[nodiscard]] CreatePartitions split_or_merge(const TopicState& topic,
                                              std::vector<std::int32_t> parents);
/// Returns the records that change the layout when the topic grows, which are none for most topics.
[[nodiscard]] std::expected<std::vector<Record>, Rejection> grow_hash_ranges(
    const TopicState& topic, const MorePartitions& more);

/// Completes a split or merge, or corrects the barriers of sealed partitions.
struct SetBarriers {
    TopicId topic;
    /// The layout under which the barriers were measured. The request fails if it has changed.
    std::string expected_layout;
    std::vector<std::pair<std::int32_t, Offset>> barriers;
};

[[nodiscard]] Decision<Rejection> decide(const State& state, const SetBarriers& request);

}  // namespace dlog::metadata
