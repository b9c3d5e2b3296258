/// Finds the core of a node that owns a partition.
#pragma once

#include <cstdint>

#include "base/assert.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"

namespace dlog::replicas {

/// The core that holds node-wide state.
inline constexpr CoreId kHomeCore{0};

/// The Raft group of the cluster metadata. It uses Kafka's metadata topic id.
inline constexpr consensus::raft::GroupId kMetadataGroup{.topic = TopicId{0, 1},
                                                         .partition = PartitionId(0)};

/// Returns the core that owns a partition, which is stable across restarts. A topic's partitions
/// are on successive cores. The cluster metadata, with topic id (0, 1), is on kHomeCore.
[[nodiscard]] inline CoreId owner_of(TopicId topic, PartitionId partition,
                                     std::uint32_t core_count) {
    DLOG_ASSERT(core_count > 0 && partition.value >= 0, core_count, partition);
    if (topic.high == 0) return kHomeCore;
    const auto first = static_cast<std::uint32_t>(IdHash{}(topic) % core_count);
    return CoreId((first + static_cast<std::uint32_t>(partition.value)) % core_count);
}

}  // namespace dlog::replicas
