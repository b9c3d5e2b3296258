/// Offset ranges, which identify the records that the engine reads.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "contract/read_mark.h"

namespace dlog::contract {

/// The half-open offset range [`first`, `end`) of one partition.
struct OffsetRange {
    std::int64_t first = 0;
    std::int64_t end = 0;
    /// The number of records, if the log knows it. Lets the engine count rows without reading.
    std::optional<std::int64_t> record_count = {};
    /// The leader epoch of the last record.
    std::int32_t epoch = kNoEpoch;
    /// Another node leads the partition.
    bool is_remote = false;

    /// The position of a reader that has consumed the whole range.
    [[nodiscard]] ReadMark mark() const { return {.end = end, .epoch = epoch}; }
    /// Whether every offset is known to hold a record, with no gaps from compaction or
    /// transactions.
    [[nodiscard]] bool is_dense() const { return record_count == end - first; }
    /// Returns the subrange [`from`, `to`).
    [[nodiscard]] OffsetRange part(std::int64_t from, std::int64_t to) const;
};

/// Returns the saturating sum of the end offsets, which grows with each record in any partition.
[[nodiscard]] std::int64_t sum_of_ends(std::span<const OffsetRange> ranges);

}  // namespace dlog::contract
