/// Finds the winning row for each key by sorting the key hashes.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "tablefiles/hashing/perfect_hash.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::tablefile {

struct LatestRow {
    std::uint64_t hash = 0;
    std::uint32_t number = 0;       ///< the index in `Rows`
    std::uint32_t entry_bytes = 0;  ///< 0 for a tombstone
};

struct LatestRows {
    /// Sorted by hash.
    std::vector<LatestRow> rows;
    /// The number of keys that have rows in more than one partition.
    std::uint64_t spread_keys = 0;
};

/// Accepts at most hashing::kKeysMax rows, and uses 32 bytes of memory per row. Returns nothing on
/// a hash collision; the caller should retry with another secret.
[[nodiscard]] std::optional<LatestRows> find_latest(const Rows& rows, hashing::Secret secret,
                                                    const hashing::ForEach& for_each);

}  // namespace dlog::tablefile
