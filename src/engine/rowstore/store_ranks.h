/// Chooses the records that a keyed table's view takes under a ranked compaction strategy.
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
#include "duck/duckdb.h"
#include "rowstore/store_state.h"
#include "contract/log.h"

namespace dlog::duck {

/// Losing records never reach `tail`, so the rest of the view takes a key's last record for its
/// row. It has the rank of each row in memory, in about 60 bytes. The table `ranks` of the view's
/// file has those of `base`, by their offsets. Any thread may call it.
class ViewRanks {
  public:
    explicit ViewRanks(CompactionStrategy strategy) : strategy_(std::move(strategy)) {}

    /// Starts again from the view's file, whose `tail` is empty. Throws.
    void load(duckdb::Connection& connection, const ViewState& view);
    /// Takes the log's next records, each once. Returns those that delete or replace a row.
    [[nodiscard]] std::vector<contract::Record> take(std::span<const contract::Record> records);
    /// Writes the ranks of `view`'s `tail` in a merge's transaction, after `base` has got its
    /// `base_count` rows. Throws.
    void write(duckdb::Connection& connection, const ViewState& view,
               std::int64_t base_count) const;
    /// The merge of the records before `end` is committed.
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
    /// Rows of the lowest rank are left out, here and in the file.
    std::unordered_map<Key, Rank, KeyHasher> ranks_;
    std::vector<Unmerged> unmerged_;
};

}  // namespace dlog::duck
