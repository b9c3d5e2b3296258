/// Selects each key's winning record for a row store whose topic's compaction strategy ranks
/// records, for example by timestamp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/rank.h"
#include "contract/log.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Losing records never reach `tail`, so the rest of the row store can treat a key's last record as
/// its row. Each row's rank is kept in memory, in about 60 bytes. The table `ranks` in the row
/// store's file has the ranks of `base`, by offset. Thread-safe.
class StoreRanks {
  public:
    explicit StoreRanks(CompactionStrategy strategy) : strategy_(std::move(strategy)) {}

    /// Reloads the ranks from the row store's file. `tail` must be empty. May throw.
    void load(duckdb::Connection& connection, const StoreState& view);
    /// Consumes the log's next records, each exactly once. Returns those that insert, replace or
    /// delete a row.
    [[nodiscard]] std::vector<contract::Record> take(std::span<const contract::Record> records);
    /// Writes the ranks of `view`'s `tail` in a merge's transaction, once `base` has its
    /// `base_count` rows. May throw.
    void write(duckdb::Connection& connection, const StoreState& view,
               std::int64_t base_count) const;
    /// Call this when the merge of the records before `end` has committed.
    void note_merged(std::int64_t end);

  private:
    /// 128 bits of a key's hash.
    using Key = std::pair<std::uint64_t, std::uint64_t>;
    struct KeyHasher {
        std::size_t operator()(const Key& key) const noexcept { return key.first; }
    };
    struct Unmerged {
        std::int64_t offset = 0;
        Rank rank = kLowestRank;
    };

    [[nodiscard]] static Key key_of(std::string_view text);
    [[nodiscard]] Rank rank_of(const contract::Record& record) const;

    const CompactionStrategy strategy_;
    mutable std::mutex mutex_;
    /// Rows of the lowest rank are omitted, both here and in the file.
    std::unordered_map<Key, Rank, KeyHasher> ranks_;
    std::vector<Unmerged> unmerged_;
};

}  // namespace dlog::duck
