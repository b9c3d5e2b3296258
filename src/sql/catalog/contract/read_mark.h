/// The position up to which derived data (rows, an index, a column file) covers a partition.
///
/// A log can lose its tail, for example when a node is restored from an old copy, and then reuse
/// those offsets for different records. Leader epochs detect this, because each epoch has one
/// leader and epochs only increase (KIP-101). If the log has a record of the reader's last epoch at
/// or after the reader's end, everything before it is unchanged.
#pragma once

#include <cstdint>

namespace dlog::contract {

/// The epoch used if there is no record, or if the leader does not report one.
constexpr std::int32_t kNoEpoch = -1;

struct ReadMark {
    /// The records before this offset were read.
    std::int64_t end = 0;
    /// The leader epoch of the last record read, or of a later record already in the log then.
    std::int32_t epoch = kNoEpoch;

    bool operator==(const ReadMark&) const = default;
};

}  // namespace dlog::contract
