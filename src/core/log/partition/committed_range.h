/// The offset range of a partition that is visible at the read_committed isolation level.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "partition/commit_times.h"
#include "partition/partition.h"

namespace dlog::partition {

struct CommittedRange {
    Offset first;
    Offset end;
    /// Not set if the records have to be read to count them.
    std::optional<std::int64_t> record_count;
    LeaderEpoch epoch;          ///< The leader epoch of the last record.
    Offset compacted_end = {};  ///< See `CommitTimes::compacted_end`.
};

/// `start` is the log start, or a later offset.
[[nodiscard]] inline CommittedRange committed_range(const Partition& partition, Offset start) {
    const Offset end = partition.readable_to(Isolation::kCommitted);
    return {.first = std::min(start, end),
            .end = end,
            .record_count = partition.count_committed(end, start),
            .epoch = partition.epoch_of(Offset(end.value - 1)),
            .compacted_end = partition.commit_times().compacted_end()};
}

}  // namespace dlog::partition
