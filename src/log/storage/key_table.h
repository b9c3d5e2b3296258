/// The latest offset of each key, for as many keys as a partition has: it grows in small steps.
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
    bool is_deletion = false;  ///< It has no value.
    Rank rank = kLowestRank;   ///< Only a `RankedKeyTable` keeps it.
    bool operator==(const LatestRecord&) const = default;
};

/// Packed: 20 bytes instead of 24.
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

/// A hash table by extendible hashing (Fagin and others, 1979): buckets of up to 4,096 slots, each
/// of which grows and splits by itself, so that no call takes longer than to move one bucket. A
/// slot has 20 bytes; with what is free a key takes about 26. Of a KeyHash 96 bits count: among
/// 10 million keys two are taken for one with a chance of 2^-50.
template <class Slot>
class BasicKeyTable {
  public:
    BasicKeyTable();

    /// Notes a record; an earlier one than is known is ignored.
    void put(const KeyHash& key, LatestRecord record);
    [[nodiscard]] std::optional<LatestRecord> find(const KeyHash& key) const;
    /// Forgets the keys whose latest record lies before `records`, or is a deletion before
    /// `deletions`. They are not found any more; their memory is free when their bucket is full.
    void forget_before(Offset records, Offset deletions);

    /// How many keys take up memory.
    [[nodiscard]] std::uint64_t size() const { return size_; }
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }

    /// Puts all of one bucket into `target`. Buckets are numbered from 0.
    void copy_bucket(std::size_t bucket, BasicKeyTable& target) const;
    [[nodiscard]] std::size_t bucket_count() const { return buckets_.size(); }

  private:
    struct Bucket {
        std::vector<Slot> slots;
        std::uint32_t count = 0;
        std::uint8_t depth = 0;  ///< how many first bits of `high` its keys have in common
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
