/// The immutable part of a table file: one entry per key, indexed by the perfect hash function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "tablefiles/hashing/perfect_hash.h"
#include "tablefiles/tablefile/error.h"
#include "tablefiles/tablefile/layout.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::tablefile {

/// The encoded size of a row's entry. The row must have a value.
[[nodiscard]] std::size_t entry_bytes(const Row& row);

/// Not thread-safe. Verifies each block's checksum on first access.
class Entries {
  public:
    /// `file` must extend at least to the status section. Verifies all sections before the offsets.
    [[nodiscard]] static Result<Entries> open(ByteView file, const Header& header);

    /// Returns the index that the key has if it exists. The table must not be empty.
    [[nodiscard]] std::uint32_t index_of(std::uint64_t hash) const {
        return function_->index_of(hash);
    }
    /// Leaves the row's `origin` (timestamp and partition) and compaction `rank` unset, because
    /// they are in file sections that most readers never touch.
    [[nodiscard]] Result<Row> row_at(std::uint32_t index);
    [[nodiscard]] Result<Origin> origin_at(std::uint32_t index);
    [[nodiscard]] Result<Rank> rank_at(std::uint32_t index);

    /// Verifies every byte and returns all rows, which reference the file and this object.
    [[nodiscard]] Result<Rows> checked_rows();

  private:
    Entries(ByteView file, const Header& header);
    /// Returns a byte range located before the checksum section, or nothing if it is corrupt.
    [[nodiscard]] std::optional<ByteView> checked(std::uint64_t at, std::uint64_t size);
    [[nodiscard]] bool check_block(std::uint64_t block);

    ByteView file_;
    Header header_;
    Layout layout_;
    std::optional<hashing::PerfectHash> function_;
    std::vector<bool> is_checked_;  ///< indexed by block
};

}  // namespace dlog::tablefile
