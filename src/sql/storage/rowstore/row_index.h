/// An in-memory hash index from a value to the table rows that may have it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace dlog::duck {

/// Hashes with a per-process secret, so that an attacker cannot construct collisions. DuckDB's own
/// hash collides too often on similar strings, such as the keys of RDF triples.
[[nodiscard]] std::uint64_t hash_of(std::string_view bytes);

/// Immutable, so any number of threads may read it. It takes six bytes per row. About one lookup in
/// 60 has a false positive, and none has a false negative, so the caller must compare each row's
/// value.
class RowIndex {
  public:
    struct Entry {
        std::uint32_t hash = 0;  ///< the low half of `hash_of`
        std::uint32_t row = 0;
    };
    /// The memory per row while the index is built.
    static constexpr std::size_t kBuildBytes = sizeof(Entry) + 6;

    explicit RowIndex(std::span<const Entry> entries);

    /// Appends the rows that may have the value to `rows`. Returns false, possibly after appending
    /// some, if `rows` would exceed `most` entries.
    [[nodiscard]] bool find(std::uint64_t hash, std::size_t most,
                            std::vector<std::int64_t>& rows) const;
    [[nodiscard]] std::size_t bytes() const;

  private:
    [[nodiscard]] std::size_t bucket_of(std::uint32_t hash) const;

    std::vector<std::uint32_t> starts_;  ///< the start of each bucket, plus the end of the last
    std::vector<std::uint8_t> marks_;    ///< the lowest bits of each row's hash
    std::vector<std::uint32_t> rows_;
};

}  // namespace dlog::duck
