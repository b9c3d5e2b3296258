/// The part of a table file that never changes: a key's entry, found by the perfect hash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "hashing/perfect_hash.h"
#include "tablefile/error.h"
#include "tablefile/layout.h"
#include "tablefile/row.h"

namespace dlog::tablefile {

/// The bytes of a row with a value among the entries.
[[nodiscard]] std::size_t entry_bytes(const Row& row);

/// Belongs to one thread. It checks each block when it first reads from it.
class Entries {
  public:
    /// `file` reaches at least to the status. Checks all that lies before the offsets.
    [[nodiscard]] static Result<Entries> open(ByteView file, const Header& header);

    /// The index that the key has, if it is there at all. There must be keys.
    [[nodiscard]] std::uint32_t index_of(std::uint64_t hash) const {
        return function_->index_of(hash);
    }
    /// The row has no origin and no rank: those are in sections that most readers never touch.
    [[nodiscard]] Result<Row> row_at(std::uint32_t index);
    [[nodiscard]] Result<Origin> origin_at(std::uint32_t index);
    [[nodiscard]] Result<Rank> rank_at(std::uint32_t index);

    /// Checks every byte, and returns all rows. They view the file and this object.
    [[nodiscard]] Result<Rows> checked_rows();

  private:
    Entries(ByteView file, const Header& header);
    /// The file's bytes in a range that lies before the sums, or nothing if they are damaged.
    [[nodiscard]] std::optional<ByteView> checked(std::uint64_t at, std::uint64_t size);
    [[nodiscard]] bool check_block(std::uint64_t block);

    ByteView file_;
    Header header_;
    Layout layout_;
    std::optional<hashing::PerfectHash> function_;
    std::vector<bool> is_checked_;  ///< by block
};

}  // namespace dlog::tablefile
