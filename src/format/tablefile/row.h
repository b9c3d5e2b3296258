/// A record as a table sees it, and its bytes as a change in the tail.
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

/// A record's timestamp above its partition. It decides between the records of a key that lie in
/// different partitions, where offsets say nothing.
struct Origin {
    std::uint64_t bits = 0;

    [[nodiscard]] static Origin of(std::uint32_t partition, Timestamp time);
    [[nodiscard]] std::uint32_t partition() const { return bits % kPartitionsMax; }
};

struct Row {
    std::string_view key;
    std::optional<std::string_view> value;  ///< Nothing for a deletion.
    Origin origin;
    /// It decides between the records of a key in one partition.
    Rank rank = kLowestRank;

    /// Whether this record takes the place of one of the same key that was read before it.
    [[nodiscard]] bool replaces(const Row& earlier) const {
        if (origin.partition() != earlier.origin.partition())
            return origin.bits > earlier.origin.bits;
        return replaces_winner(!value, rank, earlier.rank);
    }
};

/// Rows in the order in which they were read. Several threads may call `at` together.
struct Rows {
    std::size_t count = 0;
    std::function<Row(std::size_t)> at;
};

/// The rows of `first`, and then those of `second`.
[[nodiscard]] Rows operator+(Rows first, Rows second);

/// A multiple of 8.
[[nodiscard]] std::size_t change_bytes(const Row& row);
/// `into` has `change_bytes(row)` bytes.
void write_change(const Row& row, MutableBytes into);
/// Reads the change at the start of `bytes`. Returns nothing if it does not fit into them.
[[nodiscard]] std::optional<Row> read_change(ByteView bytes);
/// Like `read_change`, and returns nothing if the checksum is wrong.
[[nodiscard]] std::optional<Row> read_checked_change(ByteView bytes);

}  // namespace dlog::tablefile
