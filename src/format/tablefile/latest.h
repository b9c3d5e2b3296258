/// Finds the row that stays for each key, by sorting the keys' hashes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "hashing/perfect_hash.h"
#include "tablefile/row.h"

namespace dlog::tablefile {

struct LatestRow {
    std::uint64_t hash = 0;
    std::uint32_t number = 0;       ///< among the rows
    std::uint32_t entry_bytes = 0;  ///< 0 for a deletion
};

struct LatestRows {
    /// In the order of the hashes.
    std::vector<LatestRow> rows;
    /// The number of keys that have rows in more than one partition.
    std::uint64_t spread_keys = 0;
};

/// Takes at most hashing::kKeysMax rows, and 32 bytes of memory for each. Returns nothing if two
/// keys have the same hash: try another secret.
[[nodiscard]] std::optional<LatestRows> find_latest(const Rows& rows, hashing::Secret secret,
                                                    const hashing::ForEach& for_each);

}  // namespace dlog::tablefile
