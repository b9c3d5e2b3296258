#include "storage/key_table.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::storage {

namespace {

constexpr std::size_t kKeyTableFirstSlots = 4;
constexpr std::size_t kSlotsMax = 4096;
constexpr std::uint8_t kDepthMax = 32;

/// The maximum load factor is 85%. Above it, probe sequences get long.
constexpr std::size_t keys_max(std::size_t slots) {
    return slots * 17 / 20;
}
static_assert(keys_max(kKeyTableFirstSlots) < kKeyTableFirstSlots, "a search ends at a free slot");

std::uint64_t pack(LatestRecord record) {
    return (static_cast<std::uint64_t>(record.offset.value) + 1) << 1 |
           static_cast<std::uint64_t>(record.is_deletion);
}

LatestRecord unpack(std::uint64_t packed) {
    return {.offset = Offset(static_cast<std::int64_t>(packed >> 1) - 1),
            .is_deletion = (packed & 1) != 0};
}

std::uint32_t high_of(const KeyHash& key) {
    return static_cast<std::uint32_t>(key.high >> 32);
}

}  // namespace

template <class Slot>
BasicKeyTable<Slot>::BasicKeyTable() : directory_(1, 0), buckets_(1) {
    fill(buckets_.front(), {});
}

template <class Slot>
std::uint32_t BasicKeyTable<Slot>::bucket_of(std::uint32_t high) const {
    return directory_[depth_ == 0 ? 0 : high >> (kDepthMax - depth_)];
}

/// Returns the key's slot, or the free slot where it would be inserted.
template <class Slot>
std::size_t BasicKeyTable<Slot>::slot_of(const std::vector<Slot>& slots, const Slot& wanted) {
    auto at =
        static_cast<std::size_t>((static_cast<unsigned __int128>(wanted.low) * slots.size()) >> 64);
    while (slots[at].record != 0 &&
           (slots[at].low != wanted.low || slots[at].high != wanted.high)) {
        if (++at == slots.size()) at = 0;
    }
    return at;
}

template <class Slot>
std::optional<LatestRecord> BasicKeyTable<Slot>::find(const KeyHash& key) const {
    const Slot wanted{.low = key.low, .high = high_of(key)};
    const std::vector<Slot>& slots = buckets_[bucket_of(wanted.high)].slots;
    const Slot& found = slots[slot_of(slots, wanted)];
    if (found.record == 0 || is_forgotten(found)) return std::nullopt;
    LatestRecord record = unpack(found.record);
    if constexpr (requires { found.rank; }) record.rank = found.rank;
    return record;
}

template <class Slot>
void BasicKeyTable<Slot>::put(const KeyHash& key, LatestRecord record) {
    DLOG_ASSERT(record.offset.value >= 0, record.offset);
    Slot slot{.low = key.low, .high = high_of(key), .record = pack(record)};
    if constexpr (requires { slot.rank; }) slot.rank = record.rank;
    put(slot);
}

template <class Slot>
void BasicKeyTable<Slot>::put(const Slot& slot) {
    std::uint32_t at = bucket_of(slot.high);
    std::size_t place = slot_of(buckets_[at].slots, slot);
    while (buckets_[at].slots[place].record == 0 &&
           buckets_[at].count >= keys_max(buckets_[at].slots.size())) {
        make_room(at);
        at = bucket_of(slot.high);
        place = slot_of(buckets_[at].slots, slot);
    }
    Slot& old = buckets_[at].slots[place];
    if (old.record == 0) {
        ++buckets_[at].count;
        ++size_;
        old = slot;
    }
    // The offset is in the upper bits of `record`, so this keeps the later record.
    if (slot.record > old.record) old = slot;
}

template <class Slot>
void BasicKeyTable<Slot>::forget_before(Offset records, Offset deletions) {
    records_from_ = std::max(records_from_, records);
    deletions_from_ = std::max(deletions_from_, deletions);
}

template <class Slot>
bool BasicKeyTable<Slot>::is_forgotten(const Slot& slot) const {
    const LatestRecord record = unpack(slot.record);
    return record.offset < records_from_ || (record.is_deletion && record.offset < deletions_from_);
}

template <class Slot>
void BasicKeyTable<Slot>::make_room(std::uint32_t at) {
    Bucket& bucket = buckets_[at];
    std::vector<Slot> kept;
    kept.reserve(bucket.count);
    for (const Slot& slot : bucket.slots) {
        if (slot.record != 0 && !is_forgotten(slot)) kept.push_back(slot);
    }
    size_ -= bucket.count - kept.size();
    if (kept.size() >= keys_max(kSlotsMax)) {
        split(at, kept);
    } else {
        fill(bucket, kept);
    }
}

/// Moves about half of the bucket's keys to a new bucket.
template <class Slot>
void BasicKeyTable<Slot>::split(std::uint32_t at, const std::vector<Slot>& kept) {
    const std::uint8_t depth = buckets_[at].depth;
    DLOG_ASSERT(depth < kDepthMax, depth);
    if (depth == depth_) {
        std::vector<std::uint32_t> twice(directory_.size() * 2);
        for (std::size_t i = 0; i < twice.size(); ++i) twice[i] = directory_[i / 2];
        directory_ = std::move(twice);
        ++depth_;
    }
    const auto is_upper = [depth](std::uint32_t high) {
        return (high >> (kDepthMax - 1 - depth) & 1) != 0;
    };
    std::vector<Slot> lower;
    std::vector<Slot> upper;
    for (const Slot& slot : kept) (is_upper(slot.high) ? upper : lower).push_back(slot);

    // A bucket's directory entries are adjacent. The new bucket gets the second half.
    const std::size_t places = std::size_t{1} << (depth_ - depth);
    const std::size_t any = kept.front().high >> (kDepthMax - depth_);
    const std::size_t first = any / places * places;
    const auto added = static_cast<std::uint32_t>(buckets_.size());
    for (std::size_t i = first; i < first + places; ++i) {
        DLOG_ASSERT(directory_[i] == at, i, at);
        if (i >= first + places / 2) directory_[i] = added;
    }
    buckets_.emplace_back().depth = depth + 1;
    buckets_[at].depth = depth + 1;
    fill(buckets_[at], lower);
    fill(buckets_[added], upper);
}

/// Rebuilds the bucket with only these keys and 25% spare capacity.
template <class Slot>
void BasicKeyTable<Slot>::fill(Bucket& bucket, const std::vector<Slot>& kept) {
    std::size_t count = kKeyTableFirstSlots;
    while (keys_max(count) <= kept.size() + kept.size() / 4) count += count / 4;
    count = std::min(count, kSlotsMax);
    memory_bytes_ -= bucket.slots.size() * sizeof(Slot);
    bucket.slots = std::vector<Slot>(count);
    memory_bytes_ += count * sizeof(Slot);
    for (const Slot& slot : kept) bucket.slots[slot_of(bucket.slots, slot)] = slot;
    bucket.count = static_cast<std::uint32_t>(kept.size());
    DLOG_ASSERT(bucket.count < keys_max(count), count);
}

template <class Slot>
void BasicKeyTable<Slot>::copy_bucket(std::size_t bucket, BasicKeyTable& target) const {
    for (const Slot& slot : buckets_[bucket].slots) {
        if (slot.record != 0 && !is_forgotten(slot)) target.put(slot);
    }
}

template class BasicKeyTable<KeySlot>;
template class BasicKeyTable<RankedKeySlot>;

}  // namespace dlog::storage
