/// How far somebody has read a partition who keeps what was in it: rows, an index, a file of
/// columns.
///
/// A log can lose its end, as a node does that is set up from an old copy, and grow again: its
/// offsets then stand for other records. Leader epochs tell, since each belongs to one leader, and
/// a later one is always greater (KIP-101). If the log has a record of the reader's last epoch at
/// or behind the reader's end, all before it is as it was.
#pragma once

#include <cstdint>

namespace dlog::contract {

/// The epoch of no record, or of one whose leader does not tell.
constexpr std::int32_t kNoEpoch = -1;

struct ReadMark {
    /// The records before this offset were read.
    std::int64_t end = 0;
    /// The leader epoch of the last of them, or of a later record that the log had by then.
    std::int32_t epoch = kNoEpoch;

    bool operator==(const ReadMark&) const = default;
};

}  // namespace dlog::contract
