/// Bucketing and slot assignment, shared by PTHash and CHD.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

/// Spreads hashes evenly over `count` buckets.
[[nodiscard]] inline std::uint32_t uniform_bucket_of(std::uint64_t hash, std::uint32_t count) {
    return static_cast<std::uint32_t>(scale(hash, count));
}

class Buckets {
  public:
    /// `bucket_of(hash, count)` must return a value below `count`.
    Buckets(Hashes hashes, std::uint32_t count,
            std::uint32_t (*bucket_of)(std::uint64_t, std::uint32_t));

    [[nodiscard]] std::uint32_t count() const {
        return static_cast<std::uint32_t>(starts_.size() - 1);
    }
    [[nodiscard]] Hashes operator[](std::size_t bucket) const {
        return Hashes(hashes_).subspan(starts_[bucket], starts_[bucket + 1] - starts_[bucket]);
    }
    /// Returns bucket indexes by descending size. Large buckets are placed while most slots are
    /// free.
    [[nodiscard]] std::vector<std::uint32_t> largest_first() const;

  private:
    std::vector<std::uint64_t> hashes_;
    std::vector<std::uint32_t> starts_;
};

/// About 1% of the slots stay free; otherwise the last buckets could not be placed.
[[nodiscard]] constexpr std::uint32_t slot_count_of(std::uint32_t key_count) {
    return key_count + key_count / 100 + 2;
}

/// The size of the slot remapping table (`Slots::spare_table`) that starts each hash function
/// shard.
[[nodiscard]] constexpr std::size_t spare_table_bytes(std::uint32_t key_count) {
    return sizeof(std::uint16_t) * (slot_count_of(key_count) - key_count);
}

/// Maps a hash to its slot. `pilot` is the displacement value stored for the hash's bucket.
[[nodiscard]] constexpr std::uint32_t slot_of(std::uint64_t hash, std::uint64_t pilot,
                                              std::uint32_t slot_count) {
    constexpr std::uint64_t kOdd = 0xc4ceb9fe1a85ec53ULL;
    return static_cast<std::uint32_t>(scale((hash ^ (pilot * kGolden)) * kOdd, slot_count));
}

/// Returns a key's index within its shard (`part`), given its hash and its bucket's displacement.
[[nodiscard]] inline std::uint32_t number_by_pilot(Part part, std::uint64_t hash,
                                                   std::uint64_t pilot) {
    const std::uint32_t slot = slot_of(hash, pilot, slot_count_of(part.key_count));
    if (slot < part.key_count) [[likely]] {
        return slot;
    }
    return part.load<std::uint16_t>(sizeof(std::uint16_t) * (slot - part.key_count));
}

/// Tracks which bucket occupies each slot.
class Slots {
  public:
    static constexpr std::uint16_t kFree = UINT16_MAX;

    explicit Slots(std::uint32_t key_count)
        : key_count_(key_count), owners_(slot_count_of(key_count), kFree) {}

    [[nodiscard]] std::uint32_t count() const { return static_cast<std::uint32_t>(owners_.size()); }
    [[nodiscard]] std::uint16_t owner(std::uint64_t hash, std::uint64_t pilot) const {
        return owners_[slot_of(hash, pilot, count())];
    }
    /// Claims a slot for every hash, or claims none if any of them is occupied.
    [[nodiscard]] bool take(Hashes hashes, std::uint64_t pilot, std::uint32_t bucket) {
        // Most candidate displacements (pilots) hit an occupied slot, which this check finds with
        // one branch.
        std::uint16_t all = kFree;
        for (const std::uint64_t hash : hashes.first(hashes.size() < 8 ? hashes.size() : 8)) {
            all &= owner(hash, pilot);
        }
        return all == kFree && take_each(hashes, pilot, bucket);
    }
    void release(Hashes hashes, std::uint64_t pilot);

    /// Call after all keys are placed. Makes the function minimal by remapping each occupied slot
    /// at or above the key count to a free slot below it.
    [[nodiscard]] PartBytes spare_table() const;

  private:
    [[nodiscard]] bool take_each(Hashes hashes, std::uint64_t pilot, std::uint32_t bucket);

    std::uint32_t key_count_;
    std::vector<std::uint16_t> owners_;
};

}  // namespace dlog::hashing
