/// How many partitions a topic with a PRIMARY KEY may have. A row is looked for only in the
/// partition that its key belongs in (base/key_partition.h), so their number must not change.
#pragma once

#include <cstddef>
#include <string>

#include "metadata/state.h"

namespace dlog::metadata {

inline constexpr std::size_t kKeyedPartitionsMax = 128;

/// Says why a topic with so many partitions cannot get the settings `next`; empty if it can. A
/// topic that has a key already passes: earlier versions stored it without asking.
[[nodiscard]] std::string fault_of_keyed_partitions(const State& state, const ConfigMap& present,
                                                    const ConfigMap& next,
                                                    std::size_t partition_count);

/// Says why the topic cannot grow to `count` partitions; empty if it can.
[[nodiscard]] std::string fault_of_more_partitions(const TopicState& topic, std::size_t count);

}  // namespace dlog::metadata
