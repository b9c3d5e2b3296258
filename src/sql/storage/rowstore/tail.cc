#include "rowstore/tail.h"

#include <algorithm>
#include <mutex>
#include <string>

#include "base/assert.h"
#include "rowstore/row_index.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

/// Blocks grow with the tail, so that a thousand small tables use little memory.
constexpr std::size_t kBlockBytesMin = std::size_t{4} << 10;
constexpr std::size_t kBlockBytesMax = std::size_t{512} << 10;
/// The average memory per record in `HashChains`.
constexpr std::size_t kChainBytes = 32;

}  // namespace

std::string_view Tail::Entry::text() const {
    return text_size == 0 ? key() : std::string_view(bytes + value_size + key_size, text_size);
}

void Tail::add(std::span<const contract::Record> records) {
    const std::unique_lock lock(mutex_);
    for (const contract::Record& record : records) {
        const bool is_new = entries_.empty() || record.offset > entries_.back().offset;
        if (is_new && record.key.data() != nullptr) add_one(record, kLowestRank);
    }
}

void Tail::append(const contract::Record& record, Rank rank) {
    DLOG_ASSERT(record.key.data() != nullptr, record.offset);
    const std::unique_lock lock(mutex_);
    add_one(record, rank);
}

char* Tail::allocate(std::size_t size) {
    // Even an empty key must point into a block, because a null pointer means no key.
    if (size < free_.size()) return std::exchange(free_, free_.subspan(size)).data();
    const std::size_t usual = std::clamp(bytes_ / 4, kBlockBytesMin, kBlockBytesMax);
    const bool is_large = size > usual / 8;
    blocks_.push_back(std::make_unique_for_overwrite<char[]>(is_large ? size : usual));
    if (!is_large) free_ = {blocks_.back().get() + size, usual - size};
    return blocks_.back().get();
}

void Tail::add_one(const contract::Record& record, Rank rank) {
    const std::string text = escaped_key(record.key).value_or("");
    const std::size_t size = record.value.size() + record.key.size() + text.size();
    DLOG_ASSERT(size <= UINT32_MAX, size);
    char* const bytes = allocate(size);
    char* to = bytes;
    for (const std::string_view part : {record.value, record.key, std::string_view(text)})
        to = std::ranges::copy(part, to).out;
    const Entry& entry =
        entries_.emplace_back(Entry{.offset = record.offset,
                                    .timestamp_ms = record.timestamp_ms,
                                    .rank = rank,
                                    .bytes = bytes,
                                    .value_size = static_cast<std::uint32_t>(record.value.size()),
                                    .key_size = static_cast<std::uint32_t>(record.key.size()),
                                    .text_size = static_cast<std::uint32_t>(text.size()),
                                    .has_value = record.value.data() != nullptr});
    try {
        keys_.add(hash_of(entry.text()));
    } catch (...) {
        entries_.pop_back();
        throw;
    }
    const std::int32_t former = find(entry.text(), keys_.former(keys_.size() - 1));
    if (former != HashChains::kNone)
        entries_[static_cast<std::size_t>(former)].ended = entry.offset;
    size_.store(keys_.size(), std::memory_order_relaxed);
    bytes_.store(bytes_ + size + sizeof(Entry) + kChainBytes, std::memory_order_relaxed);
}

std::int32_t Tail::find(std::string_view key, std::int32_t place) const {
    while (place != HashChains::kNone && entries_[static_cast<std::size_t>(place)].text() != key)
        place = keys_.former(place);
    return place;
}

Tail::Version Tail::version_at(std::int64_t place) const {
    DLOG_ASSERT(place >= 0 && place < keys_.size(), place, keys_.size());
    const Entry& entry = entries_[static_cast<std::size_t>(place)];
    contract::Record record{
        .offset = entry.offset, .timestamp_ms = entry.timestamp_ms, .key = entry.key()};
    if (entry.has_value) record.value = {entry.bytes, entry.value_size};
    return {.place = place,
            .record = record,
            .ended = entry.ended,
            .key_text = entry.text(),
            .rank = entry.rank};
}

Tail::Version Tail::at(std::int64_t place) const {
    const std::shared_lock lock(mutex_);
    return version_at(place);
}

std::vector<Tail::Version> Tail::between(std::int64_t first, std::int64_t end) const {
    DLOG_ASSERT(first <= end, first, end);
    std::vector<Version> all;
    all.reserve(static_cast<std::size_t>(end - first));
    const std::shared_lock lock(mutex_);
    for (std::int64_t place = first; place < end; ++place) all.push_back(version_at(place));
    return all;
}

std::optional<Tail::Version> Tail::newest(std::string_view key, std::int64_t end) const {
    const std::uint64_t hash = hash_of(key);
    const std::shared_lock lock(mutex_);
    for (std::int32_t place = find(key, keys_.newest(hash)); place != HashChains::kNone;
         place = find(key, keys_.former(place))) {
        if (entries_[static_cast<std::size_t>(place)].offset < end) return version_at(place);
    }
    return std::nullopt;
}

std::vector<std::int64_t> Tail::first_offsets(std::span<const std::string_view> keys) const {
    std::vector<std::uint64_t> hashes(keys.size());
    std::ranges::transform(keys, hashes.begin(), hash_of);
    std::vector<std::int64_t> offsets(keys.size(), kNever);
    const std::shared_lock lock(mutex_);
    for (std::size_t i = 0; i < keys.size(); ++i) {
        for (std::int32_t place = find(keys[i], keys_.newest(hashes[i]));
             place != HashChains::kNone; place = find(keys[i], keys_.former(place)))
            offsets[i] = entries_[static_cast<std::size_t>(place)].offset;
    }
    return offsets;
}

}  // namespace dlog::duck
