#include "cypher/node_values.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "base/ids.h"

namespace dlog::cypher {

namespace {

/// How many nodes with the same value are compared with one that is to be added.
constexpr int kLooksMost = 8;

}  // namespace

std::size_t IdNumbers::slot_of(std::int64_t id) const {
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = mix_bits(static_cast<std::uint64_t>(id)) & mask;
    while (slots_[slot] != kNone && ids_[slots_[slot]] != id) slot = (slot + 1) & mask;
    return slot;
}

std::uint32_t IdNumbers::find(std::int64_t id) const {
    return slots_.empty() ? kNone : slots_[slot_of(id)];
}

std::uint32_t IdNumbers::add(std::int64_t id) {
    if (4 * (ids_.size() + 1) > 3 * slots_.size()) {
        slots_.assign(std::max<std::size_t>(16, 2 * slots_.size()), kNone);
        for (std::uint32_t number = 0; number < ids_.size(); ++number)
            slots_[slot_of(ids_[number])] = number;
    }
    // `slot_of` ends at a free slot, and uses the size as a mask.
    DLOG_ASSERT(std::has_single_bit(slots_.size()) && ids_.size() < slots_.size(), slots_.size());
    std::uint32_t& slot = slots_[slot_of(id)];
    if (slot == kNone) {
        slot = static_cast<std::uint32_t>(ids_.size());
        ids_.push_back(id);
    }
    return slot;
}

std::size_t IdNumbers::bytes() const {
    return ids_.capacity() * sizeof(ids_[0]) + slots_.capacity() * sizeof(slots_[0]);
}

void NodeValues::add(std::uint64_t hash, std::int64_t node) {
    const std::uint32_t number = hashes_.add(static_cast<std::int64_t>(hash));
    if (number == newest_.size()) newest_.push_back(IdNumbers::kNone);
    // A node that is written again and again mostly keeps its value.
    std::uint32_t at = newest_[number];
    for (int looks = 0; looks < kLooksMost && at != IdNumbers::kNone; ++looks) {
        if (nodes_[at].node == node) return;
        at = nodes_[at].next;
    }
    const auto entry = static_cast<std::uint32_t>(nodes_.size());
    nodes_.push_back({.node = node, .next = std::exchange(newest_[number], entry)});
}

bool NodeValues::find(std::uint64_t hash, std::size_t most,
                      std::vector<std::int64_t>& found) const {
    const std::uint32_t number = hashes_.find(static_cast<std::int64_t>(hash));
    if (number == IdNumbers::kNone) return true;
    for (std::uint32_t at = newest_[number]; at != IdNumbers::kNone; at = nodes_[at].next) {
        if (found.size() == most) return false;
        found.push_back(nodes_[at].node);
    }
    return true;
}

std::size_t NodeValues::bytes() const {
    return hashes_.bytes() + newest_.capacity() * sizeof(newest_[0]) +
           nodes_.capacity() * sizeof(nodes_[0]);
}

}  // namespace dlog::cypher
