#include "rowstore/ordered_index.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <tuple>

#include "base/assert.h"

namespace dlog::duck {
namespace {

constexpr std::size_t kStepMin = 16;
/// This many rows are sorted in a few milliseconds.
constexpr std::size_t kSortedAtOnce = std::size_t{1} << 16;

/// Returns eight key bytes from `depth` as a big-endian integer, padded with zeros.
std::uint64_t word_at(std::string_view key, std::size_t depth) {
    std::uint64_t word = 0;
    if (depth < key.size())
        std::memcpy(&word, key.data() + depth, std::min(sizeof(word), key.size() - depth));
    return std::endian::native == std::endian::little ? std::byteswap(word) : word;
}

/// Binary search for the first number in [`first`, `end`) for which `is_below` is false.
template <class IsBelow>
std::size_t first_not_below(std::size_t first, std::size_t end, const IsBelow& is_below) {
    while (first < end) {
        const std::size_t middle = first + (end - first) / 2;
        if (is_below(middle))
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

}  // namespace

void OrderedIndex::Builder::add(std::string_view key, std::uint32_t place) {
    const auto size = static_cast<std::uint32_t>(key.size());
    DLOG_ASSERT(keys_.size() + sizeof(size) + key.size() <= UINT32_MAX, keys_.size(), key.size());
    entries_.push_back({.word = word_at(key, 0),
                        .start = static_cast<std::uint32_t>(keys_.size()),
                        .place = place});
    keys_.append(reinterpret_cast<const char*>(&size), sizeof(size)).append(key);
}

std::size_t OrderedIndex::Builder::bytes() const {
    static_assert(kRowBytes == sizeof(Entry) + 2 * sizeof(std::uint32_t), "length and place");
    return entries_.size() * (sizeof(Entry) + sizeof(std::uint32_t)) + keys_.capacity();
}

std::string_view OrderedIndex::Builder::key_of(const Entry& entry) const {
    std::uint32_t size = 0;
    std::memcpy(&size, keys_.data() + entry.start, sizeof(size));
    return {keys_.data() + entry.start + sizeof(size), size};
}

void OrderedIndex::Builder::sort_by_words(std::span<Entry> entries,
                                          const std::function<void()>& check) {
    const auto is_before = [](const Entry& one, const Entry& other) {
        return std::tie(one.word, one.place) < std::tie(other.word, other.place);
    };
    // Rows often arrive already in key order.
    if (std::is_sorted(entries.begin(), entries.end(), is_before)) return;
    if (entries.size() <= kSortedAtOnce)
        return std::sort(entries.begin(), entries.end(), is_before);
    check();
    const std::size_t half = entries.size() / 2;
    std::nth_element(entries.begin(), entries.subspan(half).begin(), entries.end(), is_before);
    sort_by_words(entries.first(half), check);
    sort_by_words(entries.subspan(half), check);
}

/// Sorts by the first eight bytes, then each run of ties by the next eight, and so on. No
/// comparison has to follow a pointer, even if all keys share a prefix.
void OrderedIndex::Builder::sort(const std::function<void()>& check) {
    struct Run {
        std::span<Entry> entries;
        std::size_t depth = 0;
    };
    std::vector<Run> runs{{.entries = entries_}};
    while (!runs.empty()) {
        auto [entries, depth] = runs.back();
        runs.pop_back();
        check();
        if (depth > 0)
            for (Entry& entry : entries) entry.word = word_at(key_of(entry), depth);
        sort_by_words(entries, check);
        depth += sizeof(Entry::word);
        while (!entries.empty()) {
            std::size_t count = 1;
            while (count < entries.size() && entries[count].word == entries[0].word) ++count;
            // If one key ends here, all are equal, because no key is a prefix of another.
            if (count > 1 && key_of(entries[0]).size() > depth)
                runs.push_back({.entries = entries.first(count), .depth = depth});
            entries = entries.subspan(count);
        }
    }
}

OrderedIndex OrderedIndex::Builder::finish(const std::function<void()>& check) && {
    sort(check);
    OrderedIndex index;
    index.places_.reserve(entries_.size());
    for (const Entry& entry : entries_) index.places_.push_back(entry.place);
    // The sampled keys take about one byte per row.
    index.step_ = std::max(kStepMin, keys_.size() / std::max<std::size_t>(entries_.size(), 1));
    index.kept_starts_.reserve(entries_.size() / index.step_ + 2);
    index.kept_starts_.push_back(0);
    for (std::size_t rank = 0; rank < entries_.size(); rank += index.step_) {
        index.kept_keys_ += key_of(entries_[rank]);
        index.kept_starts_.push_back(static_cast<std::uint32_t>(index.kept_keys_.size()));
    }
    index.kept_keys_.shrink_to_fit();
    return index;
}

std::string_view OrderedIndex::kept_key(std::size_t number) const {
    return std::string_view(kept_keys_)
        .substr(kept_starts_[number], kept_starts_[number + 1] - kept_starts_[number]);
}

std::size_t OrderedIndex::rank_of(std::string_view bound, const KeyAt& key_at) const {
    const std::size_t below = first_not_below(
        0, kept_starts_.size() - 1, [&](std::size_t number) { return kept_key(number) < bound; });
    if (below == 0) return 0;
    return first_not_below((below - 1) * step_ + 1, std::min(below * step_, places_.size()),
                           [&](std::size_t rank) { return key_at(places_[rank]) < bound; });
}

std::size_t OrderedIndex::bytes() const {
    return (places_.size() + kept_starts_.size()) * sizeof(std::uint32_t) + kept_keys_.size();
}

}  // namespace dlog::duck
