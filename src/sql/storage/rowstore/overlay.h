/// An overlay: committed records of one partition that follow the first record of an open
/// transaction. A row store cannot replay them yet, so statements read them on top of it.
///
/// A cut shows each producer's records up to some offset, so cuts form a lattice, like vector
/// clocks. That lets statements with different cuts share one overlay:
///
/// 1. An overlay begins at a cut, its *floor*, whose stable end is its *start*. It serves every cut
///    that includes the floor.
/// 2. It *covers* the union of the cuts that it was extended to. Extending it to another cut adds
///    the records after the covered end, and those of transactions that have committed since. The
///    latter arrive out of offset order, so each key has a list of its records, sorted by offset.
/// 3. For a cut, a key's *winner* is the last record in its list that the cut shows. Under a ranked
///    compaction strategy it is the one that ranks highest after the last tombstone, and it must
///    also beat the row that the key had at the start.
/// 4. A winner at or after the cut's stable end replaces the row store's row. The row store has any
///    earlier one itself.
/// 5. When half of the records are superseded, the winners are copied to a new overlay, whose floor
///    is the covered cut. Repeated updates of a row therefore need no more memory.
///
/// Invariants:
/// - All records are committed. They keep their positions, and none is removed.
/// - Each record from the start on that the covered cut shows is present, unless a later record of
///   its key that the floor shows supersedes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string_view>
#include <vector>

#include "base/rank.h"
#include "contract/log.h"
#include "rowstore/tail.h"

namespace dlog::duck {

/// Allows one writer and any number of concurrent readers.
class Overlay {
  public:
    /// Returns the rank of each key's row as of the offset `end`, or the lowest if it has none.
    using FindRanks =
        std::function<std::vector<Rank>(std::span<const std::string_view> keys, std::int64_t end)>;

    /// Begins an empty overlay at the cut's stable end.
    Overlay(const contract::OffsetRange& cut, bool is_ranked, std::shared_ptr<TailMemory> memory);
    Overlay(const Overlay&) = delete;
    Overlay& operator=(const Overlay&) = delete;
    ~Overlay();

    [[nodiscard]] std::int64_t start() const { return floor_.stable_end(); }
    [[nodiscard]] std::int64_t covered_end() const;
    /// The records in the order in which they were added.
    [[nodiscard]] std::shared_ptr<const Tail> records() const { return records_; }
    /// The approximate memory usage, which is part of `TailMemory::overlay_bytes`.
    [[nodiscard]] std::size_t bytes() const;

    /// Whether extending the overlay to the cut is correct, and cheaper than a new overlay.
    [[nodiscard]] bool serves(const contract::OffsetRange& cut) const;
    /// Returns the part of the cut that has all its records that are not covered, if there are any.
    [[nodiscard]] std::optional<contract::OffsetRange> missing(
        const contract::OffsetRange& cut) const;
    /// Adds a committed record, unless it is covered or present, or has no key.
    void add(const contract::Record& record, Rank rank);
    /// Declares that all records of the cut were added. Only a ranked overlay calls `find_ranks`.
    void cover(const contract::OffsetRange& cut, const FindRanks& find_ranks);

    /// Whether `compacted` is worthwhile, and its result would serve the cut.
    [[nodiscard]] bool should_compact(const contract::OffsetRange& cut) const;
    /// Returns a new overlay with the winners of the covered cut. Only the writer may call it.
    [[nodiscard]] std::shared_ptr<Overlay> compacted() const;

    /// Returns the record that replaces the row store's row of the key, which may be a tombstone.
    /// The cut must be served and covered.
    [[nodiscard]] std::optional<Tail::Version> winner(std::string_view key,
                                                      const contract::OffsetRange& cut) const;
    /// Removes the versions that `winner` would not return.
    void keep_winners(std::vector<Tail::Version>& versions, const contract::OffsetRange& cut) const;

  private:
    /// The attributes of a record that decide whether it wins.
    struct Candidate {
        std::int64_t offset = 0;
        std::int64_t producer = contract::kNoTransaction;
        std::size_t key = 0;  ///< a position in `keys_`
    };
    /// Positions of records, in offset order.
    using Places = std::vector<std::int32_t>;

    [[nodiscard]] const Candidate& candidate(std::int64_t place) const {
        return candidates_[static_cast<std::size_t>(place)];
    }
    /// Returns the first of `places` with at least this offset.
    [[nodiscard]] Places::const_iterator lower_bound(const Places& places,
                                                     std::int64_t offset) const;
    [[nodiscard]] std::optional<std::size_t> find_key(std::string_view key) const;
    void insert(const contract::Record& record, Rank rank);
    [[nodiscard]] std::optional<std::int32_t> find_winner(std::size_t key,
                                                          const contract::OffsetRange& cut) const;

    const bool is_ranked_;
    const std::shared_ptr<TailMemory> memory_;
    const std::shared_ptr<Tail> records_ = std::make_shared<Tail>();
    /// Constant once the overlay is shared.
    contract::OffsetRange floor_;

    /// Guards the members below, and keeps them consistent with `records_`.
    mutable std::shared_mutex mutex_;
    contract::OffsetRange covered_;
    std::vector<Candidate> candidates_;  ///< by position
    std::vector<Places> keys_;           ///< in order of first appearance
    /// For a ranked overlay, the rank of each covered key's row at the start.
    std::vector<Rank> start_ranks_;
    std::size_t bytes_ = 0;
};

}  // namespace dlog::duck
