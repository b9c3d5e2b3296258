/// Ranges of offsets, by which the engine names the records that it reads.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "contract/read_mark.h"

namespace dlog::contract {

/// The records of a partition from `first` on and before `end`.
struct OffsetRange {
    std::int64_t first = 0;
    std::int64_t end = 0;
    /// How many records these are, if the log knows it: the engine then counts without reading.
    std::optional<std::int64_t> record_count = {};
    /// The leader epoch of the last record.
    std::int32_t epoch = kNoEpoch;
    /// Another node leads the partition.
    bool is_remote = false;

    /// Where somebody is who has read all of it.
    [[nodiscard]] ReadMark mark() const { return {.end = end, .epoch = epoch}; }
    /// Each of these offsets is known to have a record: neither compaction nor transactions left
    /// gaps.
    [[nodiscard]] bool is_dense() const { return record_count == end - first; }
    /// The part of it that begins and ends there.
    [[nodiscard]] OffsetRange part(std::int64_t from, std::int64_t to) const;
};

/// The sum of the ends, which grows with each record of any partition. It stops short of overflow.
[[nodiscard]] std::int64_t sum_of_ends(std::span<const OffsetRange> ranges);

}  // namespace dlog::contract
