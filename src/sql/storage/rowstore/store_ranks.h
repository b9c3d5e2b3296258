/// Selects each key's winning record for a row store whose topic's compaction strategy ranks
/// records, for example by timestamp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/rank.h"
#include "contract/log.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Returns the strategy in the form that can rank records. May throw.
[[nodiscard]] CompactionStrategy compiled_strategy(const CompactionStrategy& strategy);

[[nodiscard]] Rank rank_of_record(const CompactionStrategy& strategy,
                                  const contract::Record& record);

/// Returns the rank of each key's row in a snapshot without an overlay, or the lowest rank if it
/// has no row. The topic's compaction strategy must rank records. May throw.
[[nodiscard]] std::vector<Rank> find_row_ranks(duckdb::ClientContext& context,
                                               const KeyedTable& table, const StoreAt& store,
                                               std::span<const std::string_view> keys);

/// Losing records never reach `tail`, so the rest of the row store can treat a key's last record as
/// its row. Each row's rank is kept in memory, in about 60 bytes. The table `ranks` in the row
/// store's file has the ranks of `base` and `hist`, by offset. Not thread-safe.
class StoreRanks {
  public:
    explicit StoreRanks(const CompactionStrategy& strategy)
        : strategy_(compiled_strategy(strategy)) {}

    /// Reloads the ranks from the row store's file. `tail` must be empty. May throw.
    void load(duckdb::Connection& connection, const StoreState& view);
    /// Consumes the log's next records, each exactly once. Appends those that insert, replace or
    /// delete a row to `tail`.
    void take(std::span<const contract::Record> records, Tail& tail);
    /// Writes the ranks of `view`'s `tail` in a merge's transaction, once `base` and `hist` have
    /// their rows. May throw.
    static void write(duckdb::Connection& connection, const StoreState& view);

  private:
    /// 128 bits of a key's hash.
    using Key = std::pair<std::uint64_t, std::uint64_t>;
    struct KeyHasher {
        std::size_t operator()(const Key& key) const noexcept { return key.first; }
    };

    [[nodiscard]] static Key key_of(std::string_view text);

    const CompactionStrategy strategy_;
    /// Rows of the lowest rank are omitted, both here and in the file.
    std::unordered_map<Key, Rank, KeyHasher> ranks_;
};

}  // namespace dlog::duck
