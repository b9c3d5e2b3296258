// PTHash (Pibiri and Trani, 2021) in the PtrHash variant (Groot Koerkamp, 2025): one byte per
// bucket, the pilot, determines the slots of its keys. If no pilot fits, other buckets are evicted.
#include <algorithm>
#include <array>
#include <queue>
#include <utility>

#include "base/assert.h"
#include "tablefiles/hashing/buckets.h"
#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

namespace {

constexpr std::uint32_t kPilots = 256;

/// Returns the bucket count that gives an average of 3.5 keys per bucket.
std::uint32_t pthash_bucket_count(std::uint32_t key_count) {
    return key_count * 2 / 7 + 4;
}

/// Yields a few large buckets and many small ones, using (x² + x³) / 2 plus a small linear term.
std::uint32_t skewed_bucket_of(std::uint64_t hash, std::uint32_t count) {
    const std::uint64_t square = scale(hash, hash);
    const std::uint64_t curve = square / 2 + scale(square, hash) / 2;
    return static_cast<std::uint32_t>(scale(curve / 256 * 255 + hash / 256, count));
}

class PilotSearch {
  public:
    explicit PilotSearch(Hashes hashes)
        : key_count_(static_cast<std::uint32_t>(hashes.size())),
          buckets_(hashes, pthash_bucket_count(key_count_), skewed_bucket_of),
          slots_(key_count_),
          pilots_(buckets_.count()) {
        recent_.fill(Slots::kFree);
    }

    std::optional<PartBytes> run() {
        for (const std::uint32_t first : buckets_.largest_first()) {
            wait_for_place(first);
            while (!waiting_.empty()) {
                const std::uint32_t bucket = waiting_.top().second;
                waiting_.pop();
                if (!place_freely(bucket) && !place_by_eviction(bucket)) return std::nullopt;
            }
        }
        PartBytes bytes = slots_.spare_table();
        bytes.insert(bytes.end(), pilots_.begin(), pilots_.end());
        return bytes;
    }

  private:
    static constexpr std::size_t kImpossible = SIZE_MAX;

    void wait_for_place(std::uint32_t bucket) { waiting_.emplace(buckets_[bucket].size(), bucket); }

    bool place_freely(std::uint32_t bucket) {
        const Hashes hashes = buckets_[bucket];
        for (std::uint32_t pilot = 0; pilot < kPilots; ++pilot) {
            if (!slots_.take(hashes, pilot, bucket)) continue;
            pilots_[bucket] = static_cast<std::uint8_t>(pilot);
            return true;
        }
        return false;
    }

    /// Returns false if the search does not converge.
    bool place_by_eviction(std::uint32_t bucket) {
        if (++evictions_ > key_count_) return false;
        const Hashes hashes = buckets_[bucket];
        const std::optional<std::uint8_t> pilot = cheapest_pilot(hashes);
        if (!pilot) return false;
        for (const std::uint64_t hash : hashes) {
            const std::uint16_t other = slots_.owner(hash, *pilot);
            if (other == Slots::kFree) continue;
            slots_.release(buckets_[other], pilots_[other]);
            wait_for_place(other);
        }
        const bool is_placed = slots_.take(hashes, *pilot, bucket);
        DLOG_ASSERT(is_placed, bucket, *pilot);
        pilots_[bucket] = *pilot;
        recent_[evictions_ % recent_.size()] = static_cast<std::uint16_t>(bucket);
        return true;
    }

    /// Returns the displacement (pilot) with the lowest eviction cost. The search starts at a
    /// different pilot each time, so that ties do not cause eviction cycles.
    [[nodiscard]] std::optional<std::uint8_t> cheapest_pilot(Hashes hashes) const {
        std::optional<std::uint8_t> best;
        std::size_t best_cost = kImpossible;
        const std::uint64_t first = mix_bits(evictions_);
        for (std::uint32_t i = 0; i < kPilots && best_cost > 1; ++i) {
            const auto pilot = static_cast<std::uint8_t>(first + i);
            const std::size_t cost = cost_of(hashes, pilot, best_cost);
            if (cost >= best_cost || !is_allowed(hashes, pilot)) continue;
            best = pilot;
            best_cost = cost;
        }
        return best;
    }

    /// The eviction cost: quadratic, because large buckets are much harder to place again. Stops
    /// summing at `limit`.
    [[nodiscard]] std::size_t cost_of(Hashes hashes, std::uint8_t pilot, std::size_t limit) const {
        std::size_t cost = 0;
        for (std::size_t i = 0; i < hashes.size() && cost < limit; ++i) {
            const std::uint16_t other = slots_.owner(hashes[i], pilot);
            if (other != Slots::kFree) cost += buckets_[other].size() * buckets_[other].size();
        }
        return cost;
    }

    /// True if the keys map to distinct slots, and no slot belongs to a bucket that recently
    /// evicted another.
    [[nodiscard]] bool is_allowed(Hashes hashes, std::uint8_t pilot) const {
        for (std::size_t i = 0; i < hashes.size(); ++i) {
            const std::uint16_t other = slots_.owner(hashes[i], pilot);
            if (other != Slots::kFree && std::ranges::count(recent_, other) > 0) return false;
            const std::uint32_t slot = slot_of(hashes[i], pilot, slots_.count());
            const auto collides = [&](std::uint64_t earlier) {
                return slot_of(earlier, pilot, slots_.count()) == slot;
            };
            if (std::ranges::any_of(hashes.first(i), collides)) return false;
        }
        return true;
    }

    const std::uint32_t key_count_;
    const Buckets buckets_;
    Slots slots_;
    PartBytes pilots_;
    std::priority_queue<std::pair<std::size_t, std::uint32_t>> waiting_;  ///< size and bucket
    std::array<std::uint16_t, 8> recent_{};
    std::uint32_t evictions_ = 0;
};

std::optional<PartBytes> build_pthash(Hashes hashes) {
    return PilotSearch(hashes).run();
}

std::uint32_t find_in_pthash(Part part, std::uint64_t hash) {
    const std::uint32_t bucket = skewed_bucket_of(hash, pthash_bucket_count(part.key_count));
    const auto pilot = part.load<std::uint8_t>(spare_table_bytes(part.key_count) + bucket);
    return number_by_pilot(part, hash, pilot);
}

}  // namespace

const Algorithm kPtHashAlgorithm{"pthash", build_pthash, look_up<find_in_pthash>};

}  // namespace dlog::hashing
