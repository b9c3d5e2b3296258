#include "rowstore/hash_chains.h"

#include <utility>

#include "base/assert.h"

namespace dlog::duck {

std::size_t HashChains::find(const std::vector<Slot>& slots, std::uint32_t hash) {
    const std::size_t mask = slots.size() - 1;
    std::size_t at = hash & mask;
    while (slots[at].newest != kNone && slots[at].hash != hash) at = (at + 1) & mask;
    return at;
}

void HashChains::add(std::uint64_t hash) {
    DLOG_ASSERT(size() < INT32_MAX);
    if (2 * used_ >= slots_.size()) {
        std::vector<Slot> more(2 * slots_.size());
        for (const Slot& slot : slots_)
            if (slot.newest != kNone) more[find(more, slot.hash)] = slot;
        slots_ = std::move(more);
    }
    Slot& slot = slots_[find(slots_, static_cast<std::uint32_t>(hash))];
    former_.push_back(slot.newest);
    if (slot.newest == kNone) ++used_;
    slot = {.hash = static_cast<std::uint32_t>(hash), .newest = size() - 1};
}

std::int32_t HashChains::newest(std::uint64_t hash) const {
    return slots_[find(slots_, static_cast<std::uint32_t>(hash))].newest;
}

}  // namespace dlog::duck
