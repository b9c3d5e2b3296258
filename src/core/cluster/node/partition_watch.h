/// The long poll of a Fetch request: waits for changes in many partitions on many cores.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::node {

struct Core;

/// A partition, and its state when the fetch last read it.
struct WatchedPartition {
    TopicId topic;
    std::int32_t partition = 0;
    CoreId owner;
    /// The end of the log as the reader saw it: the high watermark, or the last stable offset.
    Offset readable_to;
    partition::Isolation isolation = partition::Isolation::kUncommitted;
    Offset log_start_offset;
    LeaderEpoch leader_epoch = kNoEpoch;
    /// `TieredLog::downloads`, if the fetch waits for a read of tiered storage.
    std::optional<std::uint64_t> downloads = {};
    /// Optional: a counter that belongs to the partition's core, and its value at the last read.
    /// Its owner signals `Partition::progress` after it has changed the counter.
    std::shared_ptr<const std::uint64_t> changes = {};
    std::uint64_t changes_seen = 0;
};

/// Returns when one of `partitions` (grouped by owner) has changed since it was read, when the node
/// stops, or at the deadline. Must be called on `core`. Watches left on other cores end by
/// themselves soon afterwards.
[[nodiscard]] port::Task<void> wait_for_progress(Core& core,
                                                 std::span<const WatchedPartition> partitions,
                                                 Instant deadline);

}  // namespace dlog::node
