/// Maps each key to its latest offset in a fixed number of bytes: compaction decides by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/rank.h"

namespace dlog::storage {

/// The secret of the hash, so that nobody can choose keys that collide.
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

/// An open-addressing table of 128-bit hashes, 24 bytes a key. It begins small and doubles, so that
/// a few keys of many records stay near; where two would not fit in the memory given, it is made
/// whole at once. Two keys of one hash would lose a
/// record: among 2^40 keys that has a chance of 2^-49. Owned by one round of cleaning; it may be
/// touched on another thread while its owner waits. Unless that takes much of the memory, it also
/// has a bit for each offset: who knows those needs no keys.
///
/// With a ranked strategy it has each key's winner and last deletion, in 40 bytes, and no bits.
class OffsetMap {
  public:
    /// Takes the keys of `keys_max` offsets from `from` on, as many as fit in `bytes_max`; there is
    /// room for one at least.
    OffsetMap(std::size_t bytes_max, std::uint64_t keys_max, HashKey secret, Offset from = {},
              CompactionStrategy strategy = {});

    /// The memory of a map for so many keys, while it grows too.
    [[nodiscard]] static std::size_t bytes_for(std::uint64_t keys, bool is_ranked = false);
    [[nodiscard]] const CompactionStrategy& strategy() const { return strategy_; }

    /// How this map knows the key. Its slot is on the way from memory then: hash some keys before
    /// the first of them is put or looked for, so that their misses overlap.
    [[nodiscard]] KeyHash hash(ByteView key) const;
    /// Offsets of a key ascend. False when the key is new and there is no room: nothing changed.
    [[nodiscard]] bool put(const KeyHash& key, Offset offset);
    /// The latest offset put for `key`.
    [[nodiscard]] std::optional<Offset> find(const KeyHash& key) const;

    /// Like `put`, for a ranked strategy. A deletion has no rank.
    [[nodiscard]] bool put_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank);
    /// Whether a record is its key's winner or last deletion. Ask in the order of the log, from its
    /// start: a record of the clean part takes the winner's place here if it has the better rank.
    [[nodiscard]] bool keeps_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank);

    /// True when `is_latest` can be asked of all offsets in [first, next).
    [[nodiscard]] bool has_bits(Offset first, Offset next) const;
    /// The offset was the latest put for some key.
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
    /// Belongs to the slot at the same place, whose offset is the winner's.
    struct Contest {
        Rank rank;
        std::int64_t deletion;  ///< Records before this offset are out.
    };
    struct Free {
        void operator()(void* memory) const;
    };
    void allocate(std::size_t slot_count);
    void grow();
    /// Returns null if the key is new and there is no room.
    [[nodiscard]] Slot* claim(const KeyHash& key);
    bool compete(std::size_t at, Offset offset, std::optional<Rank> rank);
    [[nodiscard]] static std::size_t slot_bytes(bool is_ranked);
    [[nodiscard]] std::size_t home_of(const KeyHash& hash) const;
    [[nodiscard]] std::size_t slot_of(const KeyHash& hash) const;
    void set_latest(Offset offset, bool is_latest);

    HashKey secret_;
    CompactionStrategy strategy_;
    std::uint64_t keys_max_;
    std::size_t slots_max_;  ///< of the table when it has grown
    std::size_t slot_count_ = 0;
    std::uint64_t room_ = 0;  ///< how many keys the table takes before it grows
    std::unique_ptr<Slot[], Free> slots_;
    std::unique_ptr<Contest[], Free> contests_;  ///< Null unless the strategy is ranked.
    std::uint64_t size_ = 0;
    Offset bits_from_;
    std::uint64_t bit_count_ = 0;
    std::unique_ptr<std::uint64_t[], Free> bits_;
};

}  // namespace dlog::storage
