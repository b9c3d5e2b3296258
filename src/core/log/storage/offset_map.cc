#include "storage/offset_map.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/assert.h"
#include "base/row_id.h"
#include "base/siphash.h"

namespace dlog::storage {
namespace {

/// The initial slot count of the table, which takes 384 KiB.
constexpr std::size_t kOffsetMapFirstSlots = std::size_t{1} << 14;
constexpr std::uint64_t kWordBits = 64;
/// The bitmap may use at most 1/kBitsShare of the memory.
constexpr std::size_t kBitsShare = 16;

constexpr std::uint64_t words_for(std::uint64_t bits) {
    return bits / kWordBits + 1;
}

}  // namespace

KeyHash hash_key(ByteView key, HashKey secret) {
    const auto [low, high] = SipHash<2, 4>::wide(key, secret.low, secret.high);
    return {.low = low, .high = high};
}

KeyHash hash_new_row(Offset origin) {
    // No client can choose an offset freely, so this needs no secret.
    return hash_key(as_bytes(std::to_string(origin.value)), {});
}

KeyHash hash_identity(ByteView key, HashKey secret, const CompactionStrategy& strategy) {
    if (strategy.uses_row_ids) {
        if (const auto origin = offset_in_row_id(as_text(key)))
            return hash_new_row(Offset(*origin));
    }
    std::string scratch;
    return hash_key(as_bytes(strategy.key_prefixes.unify(as_text(key), scratch)), secret);
}

bool has_row_id(const std::optional<ByteView>& key) {
    return key && is_row_id(as_text(*key));
}

void OffsetMap::Free::operator()(void* memory) const {
    std::free(memory);
}

OffsetMap::OffsetMap(std::size_t bytes_max, std::uint64_t keys_max, HashKey secret, Offset from,
                     CompactionStrategy strategy)
    : secret_(secret), strategy_(std::move(strategy)), bits_from_(from) {
    const std::uint64_t words = words_for(keys_max);
    if (!strategy_.is_ranked() && words <= bytes_max / kBitsShare / sizeof(std::uint64_t)) {
        bits_.reset(static_cast<std::uint64_t*>(std::calloc(words, sizeof(std::uint64_t))));
        DLOG_ASSERT(bits_ != nullptr, words);
        bit_count_ = keys_max;
        bytes_max -= words * sizeof(std::uint64_t);
    }
    // Keep 10% of the slots free. Probing is slow in a fuller table and never ends in a full one.
    const std::uint64_t fitting_slots =
        std::max<std::uint64_t>(bytes_max / slot_bytes(strategy_.is_ranked()), 2);
    const std::uint64_t fitting = fitting_slots - std::max<std::uint64_t>(fitting_slots / 10, 1);
    keys_max_ = std::clamp<std::uint64_t>(keys_max, 1, fitting);
    slots_max_ = static_cast<std::size_t>(std::min(fitting_slots, keys_max_ + keys_max_ / 9 + 1));
    // Growing needs memory for both the old and the new table.
    const bool can_grow = slots_max_ * 2 <= fitting_slots;
    allocate(can_grow ? std::min(slots_max_, kOffsetMapFirstSlots) : slots_max_);
}

std::size_t OffsetMap::slot_bytes(bool is_ranked) {
    return sizeof(Slot) + (is_ranked ? sizeof(Contest) : 0);
}

std::size_t OffsetMap::bytes_for(std::uint64_t keys, bool is_ranked) {
    constexpr std::uint64_t kAddressableSlots = SIZE_MAX / sizeof(Slot) / 4;
    const std::uint64_t counted = std::min(keys, kAddressableSlots / 2);
    return 2 * slot_bytes(is_ranked) * static_cast<std::size_t>(counted / 9 * 10 + 12) +
           words_for(counted) * sizeof(std::uint64_t);
}

void OffsetMap::allocate(std::size_t slot_count) {
    // For large tables, calloc returns pages that the kernel zeroes on first use, so it does not
    // stall.
    slots_.reset(static_cast<Slot*>(std::calloc(slot_count, sizeof(Slot))));
    if (strategy_.is_ranked()) {
        contests_.reset(static_cast<Contest*>(std::calloc(slot_count, sizeof(Contest))));
        DLOG_ASSERT(contests_ != nullptr, slot_count);
    }
    slot_count_ = slot_count;
    room_ = slot_count == slots_max_ ? keys_max_ : slot_count / 4 * 3;
    DLOG_ASSERT(slots_ != nullptr && room_ < slot_count, slot_count, room_);
}

void OffsetMap::grow() {
    const auto old = std::move(slots_);
    const auto old_contests = std::move(contests_);
    const std::size_t old_count = slot_count_;
    allocate(slot_count_ > slots_max_ / 2 ? slots_max_ : slot_count_ * 2);
    for (std::size_t i = 0; i < old_count; ++i) {
        if (old[i].offset_plus_one == 0) continue;
        const std::size_t at = slot_of(old[i].hash);
        slots_[at] = old[i];
        if (old_contests != nullptr) contests_[at] = old_contests[i];
    }
}

std::size_t OffsetMap::memory_bytes() const {
    const std::uint64_t words = bits_ == nullptr ? 0 : words_for(bit_count_);
    return slot_count_ * slot_bytes(strategy_.is_ranked()) + words * sizeof(std::uint64_t);
}

std::size_t OffsetMap::home_of(const KeyHash& hash) const {
    return static_cast<std::size_t>((static_cast<unsigned __int128>(hash.high) * slot_count_) >>
                                    64);
}

/// Returns the slot of `hash`, or the free slot where it would be inserted.
std::size_t OffsetMap::slot_of(const KeyHash& hash) const {
    std::size_t at = home_of(hash);
    while (slots_[at].offset_plus_one != 0 && slots_[at].hash != hash) {
        if (++at == slot_count_) at = 0;
    }
    return at;
}

KeyHash OffsetMap::hash(ByteView key) const {
    const KeyHash hash = hash_identity(key, secret_, strategy_);
    const Slot& home = slots_[home_of(hash)];
    __builtin_prefetch(&home);
    __builtin_prefetch(&home.offset_plus_one);  // often in the next cache line
    return hash;
}

KeyHash OffsetMap::hash_row(const std::optional<ByteView>& key, Offset offset) const {
    return has_row_id(key) ? hash(*key) : hash_new_row(offset);
}

inline OffsetMap::Slot* OffsetMap::claim(const KeyHash& key) {
    Slot* slot = &slots_[slot_of(key)];
    if (slot->offset_plus_one == 0) {
        if (size_ == keys_max_) return nullptr;
        if (size_ == room_) {
            grow();
            slot = &slots_[slot_of(key)];
        }
        ++size_;
        slot->hash = key;
    }
    return slot;
}

bool OffsetMap::put(const KeyHash& key, Offset offset) {
    DLOG_ASSERT(offset.value >= 0 && contests_ == nullptr, offset);
    Slot* const slot = claim(key);
    if (slot == nullptr) return false;
    if (slot->offset_plus_one > offset.value) return true;
    if (slot->offset_plus_one > 0) set_latest(Offset{slot->offset_plus_one - 1}, false);
    set_latest(offset, true);
    slot->offset_plus_one = offset.value + 1;
    return true;
}

bool OffsetMap::put_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank) {
    const Slot* const slot = claim(key);
    if (slot != nullptr) compete(static_cast<std::size_t>(slot - slots_.get()), offset, rank);
    return slot != nullptr;
}

bool OffsetMap::keeps_ranked(const KeyHash& key, Offset offset, std::optional<Rank> rank) {
    const std::size_t at = slot_of(key);
    return slots_[at].offset_plus_one == 0 || compete(at, offset, rank);
}

/// Applies a record to its key's slot. Returns true if it is now the key's highest-ranked record or
/// last tombstone.
bool OffsetMap::compete(std::size_t at, Offset offset, std::optional<Rank> rank) {
    DLOG_ASSERT(offset.value >= 0 && contests_ != nullptr, offset);
    Contest& contest = contests_[at];
    std::int64_t& winner_plus_one = slots_[at].offset_plus_one;
    if (offset.value < contest.deletion) return false;
    const bool is_earlier = offset.value + 1 < winner_plus_one;
    if (!rank) {
        contest.deletion = offset.value;
        if (is_earlier) return true;
    } else if (is_earlier ? *rank <= contest.rank : *rank < contest.rank) {
        return false;
    }
    contest.rank = rank.value_or(kLowestRank);
    winner_plus_one = offset.value + 1;
    return true;
}

void OffsetMap::set_latest(Offset offset, bool is_latest) {
    if (!has_bits(offset, offset + 1)) return;
    const auto at = static_cast<std::uint64_t>(offset.since(bits_from_));
    const std::uint64_t bit = std::uint64_t{1} << (at % kWordBits);
    std::uint64_t& word = bits_[at / kWordBits];
    word = is_latest ? word | bit : word & ~bit;
}

bool OffsetMap::has_bits(Offset first, Offset next) const {
    return first >= bits_from_ && static_cast<std::uint64_t>(next.since(bits_from_)) <= bit_count_;
}

bool OffsetMap::is_latest(Offset offset) const {
    DLOG_ASSERT(has_bits(offset, offset + 1), offset);
    const auto at = static_cast<std::uint64_t>(offset.since(bits_from_));
    return (bits_[at / kWordBits] >> (at % kWordBits) & 1) != 0;
}

bool OffsetMap::has_latest(Offset first, Offset next) const {
    while (first < next) {
        if (is_latest(first)) return true;
        const auto at = static_cast<std::uint64_t>(first.since(bits_from_));
        const bool is_word_empty = at % kWordBits == 0 && bits_[at / kWordBits] == 0;
        first = first + (is_word_empty ? std::int64_t{kWordBits} : 1);
    }
    return false;
}

std::optional<Offset> OffsetMap::find(const KeyHash& key) const {
    const Slot& slot = slots_[slot_of(key)];
    if (slot.offset_plus_one == 0) return std::nullopt;
    return Offset{slot.offset_plus_one - 1};
}

}  // namespace dlog::storage
