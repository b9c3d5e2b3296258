#include "tablefiles/hashing/buckets.h"

#include <algorithm>
#include <numeric>

#include "base/assert.h"

namespace dlog::hashing {

Buckets::Buckets(Hashes hashes, std::uint32_t count,
                 std::uint32_t (*bucket_of)(std::uint64_t, std::uint32_t))
    : hashes_(hashes.size()), starts_(count + 1) {
    for (const std::uint64_t hash : hashes) ++starts_[bucket_of(hash, count)];
    std::partial_sum(starts_.begin(), starts_.end(), starts_.begin());
    // Each bucket is filled backwards, so `starts_` ends up holding the start positions.
    for (const std::uint64_t hash : hashes) hashes_[--starts_[bucket_of(hash, count)]] = hash;
    DLOG_ASSERT(starts_.front() == 0 && starts_.back() == hashes.size(), starts_.back());
}

std::vector<std::uint32_t> Buckets::largest_first() const {
    // A counting sort. The order of equal sizes must be fixed for the output to be deterministic.
    std::vector<std::uint32_t> ends;
    for (std::uint32_t bucket = 0; bucket < count(); ++bucket) {
        const std::size_t size = (*this)[bucket].size();
        if (size >= ends.size()) ends.resize(size + 1);
        ++ends[size];
    }
    std::partial_sum(ends.rbegin(), ends.rend(), ends.rbegin());
    std::vector<std::uint32_t> order(count());
    for (std::uint32_t bucket = 0; bucket < count(); ++bucket) {
        order[--ends[(*this)[bucket].size()]] = bucket;
    }
    return order;
}

bool Slots::take_each(Hashes hashes, std::uint64_t pilot, std::uint32_t bucket) {
    DLOG_ASSERT(bucket < kFree, bucket);
    for (std::size_t taken = 0; taken < hashes.size(); ++taken) {
        std::uint16_t& owner = owners_[slot_of(hashes[taken], pilot, count())];
        if (owner != kFree) {
            release(hashes.first(taken), pilot);
            return false;
        }
        owner = static_cast<std::uint16_t>(bucket);
    }
    return true;
}

void Slots::release(Hashes hashes, std::uint64_t pilot) {
    for (const std::uint64_t hash : hashes) owners_[slot_of(hash, pilot, count())] = kFree;
}

PartBytes Slots::spare_table() const {
    const auto free_count = static_cast<std::uint32_t>(std::ranges::count(owners_, kFree));
    DLOG_ASSERT(free_count + key_count_ == count(), free_count, key_count_);
    PartBytes table;
    std::uint16_t next_free = 0;
    for (std::size_t slot = key_count_; slot < owners_.size(); ++slot) {
        if (owners_[slot] == kFree) {
            append_number<std::uint16_t>(table, 0);
            continue;
        }
        while (owners_[next_free] != kFree) ++next_free;
        append_number(table, next_free++);
    }
    return table;
}

}  // namespace dlog::hashing
