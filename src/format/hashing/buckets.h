/// Hashes in buckets, and the slots in which PTHash and CHD place them bucket by bucket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "hashing/part.h"

namespace dlog::hashing {

/// Spreads hashes evenly over `count` buckets.
[[nodiscard]] inline std::uint32_t uniform_bucket_of(std::uint64_t hash, std::uint32_t count) {
    return static_cast<std::uint32_t>(scale(hash, count));
}

class Buckets {
  public:
    /// `bucket_of(hash, count)` is below `count`.
    Buckets(Hashes hashes, std::uint32_t count,
            std::uint32_t (*bucket_of)(std::uint64_t, std::uint32_t));

    [[nodiscard]] std::uint32_t count() const {
        return static_cast<std::uint32_t>(starts_.size() - 1);
    }
    [[nodiscard]] Hashes operator[](std::size_t bucket) const {
        return Hashes(hashes_).subspan(starts_[bucket], starts_[bucket + 1] - starts_[bucket]);
    }
    /// The numbers of all buckets. Large ones are placed first, while most slots are free.
    [[nodiscard]] std::vector<std::uint32_t> largest_first() const;

  private:
    std::vector<std::uint64_t> hashes_;
    std::vector<std::uint32_t> starts_;
};

/// One slot in a hundred stays free, or the last buckets would not find a place.
[[nodiscard]] constexpr std::uint32_t slot_count_of(std::uint32_t key_count) {
    return key_count + key_count / 100 + 2;
}

/// The bytes at the start of a part that `Slots::spare_table` has written.
[[nodiscard]] constexpr std::size_t spare_table_bytes(std::uint32_t key_count) {
    return sizeof(std::uint16_t) * (slot_count_of(key_count) - key_count);
}

/// Where `pilot`, the number that is stored for a bucket, puts one of the bucket's hashes.
[[nodiscard]] constexpr std::uint32_t slot_of(std::uint64_t hash, std::uint64_t pilot,
                                              std::uint32_t slot_count) {
    constexpr std::uint64_t kOdd = 0xc4ceb9fe1a85ec53ULL;
    return static_cast<std::uint32_t>(scale((hash ^ (pilot * kGolden)) * kOdd, slot_count));
}

/// The number of the key that has this pilot.
[[nodiscard]] inline std::uint32_t number_by_pilot(Part part, std::uint64_t hash,
                                                   std::uint64_t pilot) {
    const std::uint32_t slot = slot_of(hash, pilot, slot_count_of(part.key_count));
    if (slot < part.key_count) [[likely]] {
        return slot;
    }
    return part.load<std::uint16_t>(sizeof(std::uint16_t) * (slot - part.key_count));
}

/// Knows the bucket that each slot is taken by.
class Slots {
  public:
    static constexpr std::uint16_t kFree = UINT16_MAX;

    explicit Slots(std::uint32_t key_count)
        : key_count_(key_count), owners_(slot_count_of(key_count), kFree) {}

    [[nodiscard]] std::uint32_t count() const { return static_cast<std::uint32_t>(owners_.size()); }
    [[nodiscard]] std::uint16_t owner(std::uint64_t hash, std::uint64_t pilot) const {
        return owners_[slot_of(hash, pilot, count())];
    }
    /// Takes a slot for each hash, or none if one of them is not free.
    [[nodiscard]] bool take(Hashes hashes, std::uint64_t pilot, std::uint32_t bucket) {
        // Most pilots fail here, and then cost a single branch.
        std::uint16_t all = kFree;
        for (const std::uint64_t hash : hashes.first(hashes.size() < 8 ? hashes.size() : 8)) {
            all &= owner(hash, pilot);
        }
        return all == kFree && take_each(hashes, pilot, bucket);
    }
    void release(Hashes hashes, std::uint64_t pilot);

    /// After all keys are placed. Makes the function minimal: for each slot behind the number of
    /// keys that is taken, it names a free one before.
    [[nodiscard]] PartBytes spare_table() const;

  private:
    [[nodiscard]] bool take_each(Hashes hashes, std::uint64_t pilot, std::uint32_t bucket);

    std::uint32_t key_count_;
    std::vector<std::uint16_t> owners_;
};

}  // namespace dlog::hashing
