/// From the hash of a value to the rows of a table that may have it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace dlog::duck {

/// Each process has a secret of its own in it, so that nobody can make up values that collide.
/// DuckDB's hash gives texts that are built alike, as the keys of facts are, one value too often.
[[nodiscard]] std::uint64_t hash_of(std::string_view bytes);

/// It never changes, so any number of threads may read it. It takes six bytes a row. It may name
/// too many rows, one in 60 lookups, and never too few: the caller compares the value in each row.
class RowIndex {
  public:
    struct Entry {
        std::uint32_t hash = 0;  ///< the low half of `hash_of`
        std::uint32_t row = 0;
    };
    /// The memory that a row takes while the index is made.
    static constexpr std::size_t kMakingBytes = sizeof(Entry) + 6;

    explicit RowIndex(std::span<const Entry> entries);

    /// Adds the rows that may have the value to `rows`. Returns false, and may have added some, if
    /// there would be more than `most` in all.
    [[nodiscard]] bool find(std::uint64_t hash, std::size_t most,
                            std::vector<std::int64_t>& rows) const;
    [[nodiscard]] std::size_t bytes() const;

  private:
    [[nodiscard]] std::size_t bucket_of(std::uint32_t hash) const;

    std::vector<std::uint32_t> starts_;  ///< by bucket, and the end of the last one
    std::vector<std::uint8_t> marks_;    ///< the lowest bits of each row's hash
    std::vector<std::uint32_t> rows_;
};

}  // namespace dlog::duck
