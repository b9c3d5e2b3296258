/// Maps each key of a partition to its latest offset. The table is unbounded and grows
/// incrementally.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/rank.h"
#include "storage/offset_map.h"

namespace dlog::storage {

/// The latest record of a key.
struct LatestRecord {
    Offset offset;
    bool is_deletion = false;  ///< The record is a tombstone.
    Rank rank = kLowestRank;   ///< Only a `RankedKeyTable` keeps it.
    bool operator==(const LatestRecord&) const = default;
};

/// A hash table slot, packed into 20 bytes instead of 24.
struct [[gnu::packed]] KeySlot {
    std::uint64_t low = 0;
    std::uint32_t high = 0;
    std::uint64_t record = 0;  ///< 0 while the slot is free
};
struct [[gnu::packed]] RankedKeySlot {
    std::uint64_t low = 0;
    std::uint32_t high = 0;
    std::uint64_t record = 0;
    Rank rank = kLowestRank;
};

/// An extendible hash table (Fagin and others, 1979). Each bucket has up to 4,096 slots and grows
/// and splits independently, so no call moves more than one bucket. A slot has 20 bytes, or about
/// 26 per key with free slots. It uses 96 bits of a KeyHash: among 10 million keys, a collision has
/// probability 2^-50.
template <class Slot>
class BasicKeyTable {
  public:
    BasicKeyTable();

    /// Stores a record, unless the key already has a later one.
    void put(const KeyHash& key, LatestRecord record);
    [[nodiscard]] std::optional<LatestRecord> find(const KeyHash& key) const;
    /// Expires keys whose latest record is before `records`, or is a tombstone before `deletions`.
    /// Lookups no longer find them. Their slots are reclaimed when their bucket fills up.
    void forget_before(Offset records, Offset deletions);

    /// Returns the number of occupied slots, including expired keys.
    [[nodiscard]] std::uint64_t size() const { return size_; }
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }

    /// Copies all keys of one bucket into `target`. Buckets are numbered from 0.
    void copy_bucket(std::size_t bucket, BasicKeyTable& target) const;
    [[nodiscard]] std::size_t bucket_count() const { return buckets_.size(); }

  private:
    struct Bucket {
        std::vector<Slot> slots;
        std::uint32_t count = 0;
        std::uint8_t depth = 0;  ///< the number of leading bits of `high` that its keys share
    };

    [[nodiscard]] std::uint32_t bucket_of(std::uint32_t high) const;
    [[nodiscard]] static std::size_t slot_of(const std::vector<Slot>& slots, const Slot& wanted);
    void put(const Slot& slot);
    void make_room(std::uint32_t at);
    void split(std::uint32_t at, const std::vector<Slot>& kept);
    void fill(Bucket& bucket, const std::vector<Slot>& kept);
    [[nodiscard]] bool is_forgotten(const Slot& slot) const;

    std::vector<std::uint32_t> directory_;  ///< the bucket for each value of the first depth_ bits
    std::vector<Bucket> buckets_;
    std::uint8_t depth_ = 0;
    std::uint64_t size_ = 0;
    std::size_t memory_bytes_ = 0;
    Offset records_from_;
    Offset deletions_from_;
};

using KeyTable = BasicKeyTable<KeySlot>;
using RankedKeyTable = BasicKeyTable<RankedKeySlot>;

}  // namespace dlog::storage
