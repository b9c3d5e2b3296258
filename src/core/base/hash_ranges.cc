#include "base/hash_ranges.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/key_partition.h"
#include "base/split.h"

namespace dlog {

namespace {

constexpr std::size_t kHashDigits = 8;
constexpr std::size_t kBoundsBytes = 2 * kHashDigits + 1;
constexpr std::string_view kSealingEnding = ":sealing";
constexpr std::size_t kRangeBytesMax = kBoundsBytes + std::size(":9223372036854775807");
static_assert(kHashRangesMax * kRangeBytesMax <= INT16_MAX);

template <class Number>
bool parse_digits(std::string_view text, int base, Number& number) {
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number, base);
    return error == std::errc() && stop == end;
}

std::string hash_range_text(const HashRange& range) {
    if (range.is_sealed()) return range.bounds_text() + ':' + std::to_string(range.barrier.value);
    return range.bounds_text() + std::string(range.is_open() ? "" : kSealingEnding);
}

std::optional<HashRange> parse_hash_range(std::string_view text) {
    HashRange range;
    if (text.size() < kBoundsBytes || !parse_digits(text.substr(0, kHashDigits), 16, range.first) ||
        !parse_digits(text.substr(kHashDigits + 1, kHashDigits), 16, range.last)) {
        return std::nullopt;
    }
    const std::string_view ending = text.substr(kBoundsBytes);
    if (ending == kSealingEnding) {
        range.state = HashRange::State::kSealing;
    } else if (!ending.empty()) {
        range.state = HashRange::State::kSealed;
        if (!parse_digits(ending.substr(1), 10, range.barrier.value)) return std::nullopt;
    }
    // Only one spelling is valid, so that the parsers of the other languages can be simple.
    const bool is_valid = range.first <= range.last && range.last < kHashSpace &&
                          range.barrier >= Offset(0) && hash_range_text(range) == text;
    return is_valid ? std::optional(range) : std::nullopt;
}

std::unexpected<std::string> too_many_ranges() {
    return std::unexpected("A topic with partitioning=range can have at most " +
                           std::to_string(kHashRangesMax) + " partitions, including sealed ones.");
}

std::unexpected<std::string> range_error(std::int32_t partition, std::string_view problem) {
    return std::unexpected("Partition " + std::to_string(partition) + ' ' + std::string(problem));
}

}  // namespace

std::string partitions_text(std::span<const std::int32_t> partitions, std::string_view between) {
    return joined(partitions, between, [](std::int32_t number) { return std::to_string(number); });
}

std::uint32_t range_hash(ByteView key) {
    return murmur2(key) % kHashSpace;
}

std::string HashRange::bounds_text() const {
    return hex(first, kHashDigits) + '-' + hex(last, kHashDigits);
}

HashRanges::Checked HashRanges::of(std::vector<HashRange> ranges) {
    if (std::ssize(ranges) > kHashRangesMax) return too_many_ranges();
    HashRanges layout;
    layout.ranges_ = std::move(ranges);
    std::vector<std::int32_t> open;
    for (std::int32_t i = 0; i < layout.size(); ++i) {
        const HashRange& range = layout.at(i);
        if (range.is_sealed()) continue;
        for (std::int32_t later = i + 1; later < layout.size(); ++later) {
            const HashRange& other = layout.at(later);
            if (range.overlaps(other) && (range.is_open() || !other.is_open()))
                return range_error(i, "has a successor, and so must be sealed.");
        }
        (range.is_open() ? open : layout.sealing_).push_back(i);
        if (!layout.is_pending(i)) layout.writable_.push_back(i);
    }
    if (!layout.sort_tiles(open) || !layout.sort_tiles(layout.writable_))
        return std::unexpected("The ranges do not cover each hash exactly once.");
    return layout;
}

bool HashRanges::sort_tiles(std::vector<std::int32_t>& partitions) const {
    std::ranges::sort(partitions, {}, [this](std::int32_t one) { return at(one).first; });
    std::uint32_t next = 0;
    for (const std::int32_t one : partitions) {
        if (at(one).first != next) return false;
        next = at(one).last + 1;
    }
    return next == kHashSpace;
}

HashRanges::Checked HashRanges::parse(std::string_view text) {
    if (text.size() > kHashRangesMax * kRangeBytesMax) return too_many_ranges();
    std::vector<HashRange> ranges;
    for (const std::string_view part : split_at(text, ',')) {
        const auto range = parse_hash_range(part);
        if (!range) return range_error(static_cast<std::int32_t>(ranges.size()), "is malformed.");
        ranges.push_back(*range);
    }
    return of(std::move(ranges));
}

HashRanges::Checked HashRanges::even(std::int32_t count) {
    DLOG_ASSERT(count > 0, count);
    if (count > kHashRangesMax) return too_many_ranges();
    const auto start_of = [count](std::int64_t i) {
        return static_cast<std::uint32_t>(i * kHashSpace / count);
    };
    std::vector<HashRange> ranges;
    for (std::int32_t i = 0; i < count; ++i) ranges.push_back({start_of(i), start_of(i + 1) - 1});
    return of(std::move(ranges));
}

std::string HashRanges::text() const {
    return joined(ranges_, ",", hash_range_text);
}

const HashRange& HashRanges::at(std::int32_t partition) const {
    DLOG_ASSERT(has(partition), partition, size());
    return ranges_[static_cast<std::size_t>(partition)];
}

std::int32_t HashRanges::route(ByteView key) const {
    return *std::ranges::lower_bound(writable_, range_hash(key), {},
                                     [this](std::int32_t one) { return at(one).last; });
}

bool HashRanges::is_pending(std::int32_t partition) const {
    return std::ranges::any_of(sealing_, [&](std::int32_t parent) {
        return parent < partition && at(parent).overlaps(at(partition));
    });
}

std::int32_t HashRanges::sealed_count() const {
    return static_cast<std::int32_t>(std::ranges::count_if(ranges_, &HashRange::is_sealed));
}

std::string_view HashRanges::state_name(std::int32_t partition) const {
    if (at(partition).is_open()) return is_pending(partition) ? "pending" : "open";
    return at(partition).is_sealed() ? "sealed" : "sealing";
}

std::vector<std::int32_t> HashRanges::parents_of(std::int32_t partition) const {
    std::vector<std::int32_t> parents;
    for (std::int32_t i = partition - 1; i >= 0; --i) {
        const auto replaced_it = [&](std::int32_t parent) { return at(parent).overlaps(at(i)); };
        if (at(i).overlaps(at(partition)) && std::ranges::none_of(parents, replaced_it))
            parents.insert(parents.begin(), i);
    }
    return parents;
}

std::vector<bool> HashRanges::held(const std::function<Offset(std::int32_t)>& position) const {
    std::vector<bool> flags;
    std::vector<const HashRange*> unread;
    for (std::int32_t i = 0; i < size(); ++i) {
        const HashRange& range = at(i);
        flags.push_back(std::ranges::any_of(
            unread, [&](const HashRange* ancestor) { return ancestor->overlaps(range); }));
        if (!range.is_open() && position(i) < range.barrier) unread.push_back(&range);
    }
    return flags;
}

HashRanges::Checked HashRanges::replacing(std::span<const std::int32_t> parents) const {
    if (parents.empty() || parents.size() > 2)
        return std::unexpected("A split takes one partition, and a merge takes two.");
    if (is_changing()) {
        return range_error(sealing_.front(),
                           "is still being sealed, and one change runs at a time. It needs a "
                           "leader and no open transaction: see `dlog txn list`.");
    }
    std::vector<HashRange> next = ranges_;
    for (const std::int32_t parent : parents) {
        if (!has(parent)) return range_error(parent, "does not exist.");
        if (!at(parent).is_open()) return range_error(parent, "is already sealed.");
        next[static_cast<std::size_t>(parent)].state = HashRange::State::kSealing;
    }
    HashRange low = at(parents.front());
    HashRange high = at(parents.back());
    if (high.first < low.first) std::swap(low, high);
    if (parents.size() == 2) {
        if (low.last + 1 != high.first) {
            return range_error(parents.front(), "and partition " + std::to_string(parents.back()) +
                                                    " do not have adjacent ranges.");
        }
        next.push_back({low.first, high.last});
    } else {
        if (low.first == low.last) return range_error(parents.front(), "has only one hash left.");
        const std::uint32_t middle = low.first + (low.last - low.first) / 2;
        next.push_back({low.first, middle});
        next.push_back({middle + 1, low.last});
    }
    return of(std::move(next));
}

HashRanges::Checked HashRanges::sealed_at(
    std::span<const std::pair<std::int32_t, Offset>> barriers) const {
    std::vector<HashRange> next = ranges_;
    for (const auto& [partition, barrier] : barriers) {
        if (!has(partition) || at(partition).is_open() || barrier < Offset(0))
            return range_error(partition, "cannot get this barrier.");
        HashRange& range = next[static_cast<std::size_t>(partition)];
        range.state = HashRange::State::kSealed;
        range.barrier = barrier;
    }
    return of(std::move(next));
}

HashRanges::Checked HashRanges::promoted(std::int32_t partition_count) const {
    std::vector<HashRange> next = ranges_;
    for (HashRange& range : next) range.barrier = kNoBarrier;
    if (partition_count != size()) {
        const HashRange whole{0, kHashSpace - 1};
        next.resize(static_cast<std::size_t>(partition_count - 1), whole);
        for (HashRange& range : next) range.state = HashRange::State::kSealed;
        next.push_back(whole);
    }
    return of(std::move(next));
}

HashRangesPtr share_hash_ranges(std::string_view text) {
    if (text.empty()) return nullptr;
    auto ranges = HashRanges::parse(text);
    return ranges ? std::make_shared<const HashRanges>(*std::move(ranges)) : nullptr;
}

}  // namespace dlog
