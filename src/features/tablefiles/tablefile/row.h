/// A table row, and its encoding as a change that is appended to a table file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/rank.h"
#include "base/time.h"

namespace dlog::tablefile {

inline constexpr std::uint32_t kPartitionsMax = 1 << 20;

/// A record's timestamp (high bits) and partition (low bits). It orders records with the same key
/// in different partitions, whose offsets are not comparable.
struct Origin {
    std::uint64_t bits = 0;

    [[nodiscard]] static Origin of(std::uint32_t partition, Timestamp time);
    [[nodiscard]] std::uint32_t partition() const { return bits % kPartitionsMax; }
};

struct Row {
    std::string_view key;
    std::optional<std::string_view> value;  ///< Unset for a tombstone.
    Origin origin;
    /// The compaction rank, which selects the winner among records with the same key in one
    /// partition.
    Rank rank = kLowestRank;

    /// Returns true if this record replaces a previously read record with the same key.
    [[nodiscard]] bool replaces(const Row& earlier) const {
        if (origin.partition() != earlier.origin.partition())
            return origin.bits > earlier.origin.bits;
        return replaces_winner(!value, rank, earlier.rank);
    }
};

/// Rows in read order. `at` may be called concurrently.
struct Rows {
    std::size_t count = 0;
    std::function<Row(std::size_t)> at;
};

/// Concatenates two row sequences.
[[nodiscard]] Rows operator+(Rows first, Rows second);

/// The encoded size of a change, which is a multiple of 8.
[[nodiscard]] std::size_t change_bytes(const Row& row);
/// `into` has `change_bytes(row)` bytes.
void write_change(const Row& row, MutableBytes into);
/// Decodes the change at the start of `bytes`. Returns nothing if it is truncated.
[[nodiscard]] std::optional<Row> read_change(ByteView bytes);
/// Like `read_change`, but also returns nothing on a checksum mismatch.
[[nodiscard]] std::optional<Row> read_checked_change(ByteView bytes);

}  // namespace dlog::tablefile
