#include "rowstore/row_index.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <numeric>
#include <random>

#include "base/assert.h"

namespace dlog::duck {
namespace {

constexpr std::size_t kBucketRows = 4;

const std::array<std::uint64_t, 2>& secret() {
    static const auto drawn = [] {
        std::random_device device;
        std::uniform_int_distribution<std::uint64_t> any;
        return std::array{any(device), any(device)};
    }();
    return drawn;
}

/// XORs both halves of the 128-bit product, as in wyhash.
std::uint64_t mix(std::uint64_t one, std::uint64_t other) {
    const auto product = static_cast<__uint128_t>(one) * other;
    return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64U);
}

}  // namespace

std::uint64_t hash_of(std::string_view bytes) {
    const auto [first, second] = secret();
    const std::uint64_t size = bytes.size();
    std::uint64_t hash = second;
    while (!bytes.empty()) {
        std::array<std::uint64_t, 2> words{};
        const std::size_t count = std::min(bytes.size(), sizeof(words));
        std::memcpy(words.data(), bytes.data(), count);
        hash = mix(words[0] ^ first, words[1] ^ hash);
        bytes.remove_prefix(count);
    }
    return mix(hash ^ first, size ^ second);
}

RowIndex::RowIndex(std::span<const Entry> entries)
    : starts_(entries.size() / kBucketRows + 2), marks_(entries.size()), rows_(entries.size()) {
    DLOG_ASSERT(entries.size() <= UINT32_MAX, entries.size());
    // A counting sort. Each start begins at its bucket's end, and is decremented for each row.
    for (const Entry& entry : entries) ++starts_[bucket_of(entry.hash)];
    std::partial_sum(starts_.begin(), starts_.end(), starts_.begin());
    for (const Entry& entry : entries) {
        const std::uint32_t at = --starts_[bucket_of(entry.hash)];
        marks_[at] = static_cast<std::uint8_t>(entry.hash);
        rows_[at] = entry.row;
    }
    DLOG_ASSERT(starts_.front() == 0 && starts_.back() == entries.size(), starts_.back());
}

/// Uses the high bits, so that the low bits remain independent for `marks_`.
std::size_t RowIndex::bucket_of(std::uint32_t hash) const {
    return (starts_.size() - 1) * hash >> 32U;
}

bool RowIndex::find(std::uint64_t hash, std::size_t most, std::vector<std::int64_t>& rows) const {
    const std::size_t bucket = bucket_of(static_cast<std::uint32_t>(hash));
    for (std::uint32_t at = starts_[bucket]; at < starts_[bucket + 1]; ++at) {
        if (marks_[at] != static_cast<std::uint8_t>(hash)) continue;
        if (rows.size() >= most) return false;
        rows.push_back(rows_[at]);
    }
    return true;
}

std::size_t RowIndex::bytes() const {
    return (starts_.size() + rows_.size()) * sizeof(std::uint32_t) + marks_.size();
}

}  // namespace dlog::duck
