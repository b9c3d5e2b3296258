/// Limits on the partition count of a topic with a PRIMARY KEY. A row is looked up only in the
/// partition that its key maps to (base/key_partition.h), so the count must not change.
#pragma once

#include <cstddef>
#include <string>

#include "metadata/state.h"
#include "schema/descriptor.h"

namespace dlog::metadata {

inline constexpr std::size_t kKeyedPartitionsMax = 128;

/// Returns an error message if a topic with these settings cannot have `partition_count`
/// partitions, else an empty string.
[[nodiscard]] std::string fault_of_keyed_partitions(const schema::Descriptor& topic,
                                                    std::size_t partition_count);

/// Returns an error message if the topic cannot grow to `count` partitions, else an empty string.
[[nodiscard]] std::string fault_of_more_partitions(const TopicState& topic, std::size_t count);

}  // namespace dlog::metadata
