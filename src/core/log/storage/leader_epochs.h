/// The leader epoch cache: maps each epoch to the offsets that it wrote (KIP-101).
#pragma once

#include <span>
#include <vector>

#include "base/ids.h"

namespace dlog::storage {

struct EpochStart {
    LeaderEpoch epoch;
    Offset start_offset;
    bool operator==(const EpochStart&) const = default;
};

struct EpochEnd {
    LeaderEpoch epoch = kNoEpoch;
    Offset end_offset = kNoOffset;
    bool operator==(const EpochEnd&) const = default;
};

/// Epochs and start offsets, both ascending. Owned by the partition's core.
class EpochList {
  public:
    /// Records that `epoch` wrote at `offset`. Ignores an epoch below the last one, which
    /// corruption can cause.
    void append(LeaderEpoch epoch, Offset offset);
    /// Drops epochs that begin at or after `end`.
    void truncate_end(Offset end);
    /// Drops epochs that end at or before `start`, and moves the start of the covering epoch there.
    void truncate_start(Offset start);

    /// Implements Kafka's OffsetForLeaderEpoch: returns the largest epoch not above `asked` and its
    /// end offset. Returns no epoch if `asked` is later than all. If it is earlier than all,
    /// returns `asked` with the first epoch's start offset.
    [[nodiscard]] EpochEnd end_of(LeaderEpoch asked, Offset log_end_offset) const;
    /// Returns kNoEpoch if `offset` precedes the first epoch.
    [[nodiscard]] LeaderEpoch epoch_of(Offset offset) const;
    [[nodiscard]] LeaderEpoch latest() const;
    [[nodiscard]] std::span<const EpochStart> entries() const { return entries_; }

  private:
    std::vector<EpochStart> entries_;
};

}  // namespace dlog::storage
