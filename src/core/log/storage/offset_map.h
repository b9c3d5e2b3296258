/// The offset map of compaction: the latest offset of each key, in bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/rank.h"

namespace dlog::storage {

/// The secret hash key, which prevents clients from crafting collisions.
struct HashKey {
    std::uint64_t low = 0;
    std::uint64_t high = 0;
};

struct KeyHash {
    std::uint64_t low = 0;
    std::uint64_t high = 0;
    bool operator==(const KeyHash&) const = default;
};

/// SipHash-2-4 with 128 bits of output (Aumasson and Bernstein, 2012).
[[nodiscard]] KeyHash hash_key(ByteView key, HashKey secret);
/// Like `hash_key`, but equal for all keys that replace each other under the strategy.
[[nodiscard]] KeyHash hash_identity(ByteView key, HashKey secret,
                                    const CompactionStrategy& strategy);
/// For `CompactionStrategy::uses_row_ids`: the hash of the row that the record at `origin` adds. It
/// equals the `hash_identity` of the row's id.
[[nodiscard]] KeyHash hash_new_row(Offset origin);
/// Whether a record with this key replaces a row of such a table.
[[nodiscard]] bool has_row_id(const std::optional<ByteView>& key);

/// An open-addressing table of 128-bit hashes, 24 bytes per key. It starts small and doubles, which
/// keeps a few hot keys in the CPU cache. If two tables would not fit in memory while it grows, it
/// is allocated at full size. A hash collision would lose a record, with probability 2^-49 among
/// 2^40 keys. Owned by one compaction round; another thread may use it while the owner waits. If
/// memory allows, a bitmap also marks each key's latest offset, which saves key lookups.
///
/// With a ranked strategy it stores each key's winner and last tombstone, in 40 bytes, and has no
/// bitmap.
class OffsetMap {
  public:
    /// Sizes the map for the keys of `keys_max` offsets starting at `from`, within `bytes_max`. It
    /// always holds at least one key.
    OffsetMap(std::size_t bytes_max, std::uint64_t keys_max, HashKey secret, Offset from = {},
              CompactionStrategy strategy = {});

    /// Returns the peak memory of a map with this many keys, including during growth.
    [[nodiscard]] static std::size_t bytes_for(std::uint64_t keys, bool is_ranked = false);
    [[nodiscard]] const CompactionStrategy& strategy() const { return strategy_; }

    /// Hashes `key` and prefetches its slot. Hash several keys before using the first, so that
    /// their cache misses overlap.
    [[nodiscard]] KeyHash hash(ByteView key) const;
    /// Like `hash`, for the row of a record under `CompactionStrategy::uses_row_ids`.
    [[nodiscard]] KeyHash hash_row(const std::optional<ByteView>& key, Offset offset) const;
    /// Keeps the key's greatest offset. Returns false and changes nothing if the key is new and the
    /// map is full.
    [[nodiscard]] bool put(const KeyHash& key, Offset offset);
    /// The latest offset put for `key`.
    [[nodiscard]] std::optional<Offset> find(const KeyHash& key) const;

    /// Like `put`, for a ranked strategy. A tombstone has no rank.
    [[nodiscard]] bool put_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank);
    /// True if the record is its key's highest-ranked record or last tombstone. Call in log order
    /// from the log start, because an already compacted record with a higher rank replaces the
    /// map's entry here.
    [[nodiscard]] bool keeps_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank);

    /// True if the bitmap covers [first, next), so that `is_latest` may be called there.
    [[nodiscard]] bool has_bits(Offset first, Offset next) const;
    /// True if `offset` is the latest offset of some key.
    [[nodiscard]] bool is_latest(Offset offset) const;
    [[nodiscard]] bool has_latest(Offset first, Offset next) const;

    [[nodiscard]] std::uint64_t size() const { return size_; }
    [[nodiscard]] std::uint64_t keys_max() const { return keys_max_; }
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    struct Slot {
        KeyHash hash;
        std::int64_t offset_plus_one;  ///< 0 while the slot is free
    };
    /// The ranking state for the key in the hash slot with the same index. That slot holds the
    /// offset of the key's highest-ranked record.
    struct Contest {
        Rank rank;
        std::int64_t deletion;  ///< The last tombstone's offset. Earlier records cannot win.
    };
    struct Free {
        void operator()(void* memory) const;
    };
    void allocate(std::size_t slot_count);
    void grow();
    /// Returns null if the key is new and the map is full.
    [[nodiscard]] Slot* claim(const KeyHash& key);
    bool compete(std::size_t at, Offset offset, std::optional<Rank> rank);
    [[nodiscard]] static std::size_t slot_bytes(bool is_ranked);
    [[nodiscard]] std::size_t home_of(const KeyHash& hash) const;
    [[nodiscard]] std::size_t slot_of(const KeyHash& hash) const;
    void set_latest(Offset offset, bool is_latest);

    HashKey secret_;
    CompactionStrategy strategy_;
    std::uint64_t keys_max_;
    std::size_t slots_max_;  ///< the slot count at full size
    std::size_t slot_count_ = 0;
    std::uint64_t room_ = 0;  ///< the key count at which the table grows
    std::unique_ptr<Slot[], Free> slots_;
    std::unique_ptr<Contest[], Free> contests_;  ///< Null unless the strategy is ranked.
    std::uint64_t size_ = 0;
    Offset bits_from_;
    std::uint64_t bit_count_ = 0;
    std::unique_ptr<std::uint64_t[], Free> bits_;
};

}  // namespace dlog::storage
