#include "contract/offset_range.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dlog::contract {

ExcludedTransactions::ExcludedTransactions(std::vector<ExcludedTransaction> all)
    : by_offset_(std::move(all)), by_producer_(by_offset_) {
    std::ranges::sort(by_offset_);
    std::ranges::sort(by_producer_, {}, [](const ExcludedTransaction& one) {
        return std::pair(one.producer, one.first);
    });
}

std::optional<std::int64_t> ExcludedTransactions::first_of(std::int64_t producer) const {
    const auto found =
        std::ranges::lower_bound(by_producer_, producer, {}, &ExcludedTransaction::producer);
    if (found == by_producer_.end() || found->producer != producer) return std::nullopt;
    return found->first;
}

ExcludedTransactions ExcludedTransactions::before(std::int64_t offset) const {
    const auto is_before = [offset](const ExcludedTransaction& one) { return one.first < offset; };
    ExcludedTransactions some;
    std::ranges::copy_if(by_offset_, std::back_inserter(some.by_offset_), is_before);
    std::ranges::copy_if(by_producer_, std::back_inserter(some.by_producer_), is_before);
    return some;
}

std::int64_t OffsetRange::stable_end() const {
    // Retention may have deleted the start of an excluded transaction.
    return excluded.empty() ? end : std::max(first, excluded.front().first);
}

OffsetRange OffsetRange::stable() const {
    if (excluded.empty()) return *this;
    OffsetRange range = *this;
    range.end = stable_end();
    range.record_count.reset();
    range.excluded = {};
    return range;
}

bool OffsetRange::shows(std::int64_t offset, std::int64_t producer) const {
    return offset < end && offset < excluded.first_of(producer).value_or(end);
}

std::int64_t OffsetRange::shown_end(std::int64_t producer) const {
    const auto hidden = excluded.first_of(producer);
    return hidden ? std::max(first, *hidden) : end;
}

bool OffsetRange::includes(const OffsetRange& other) const {
    return end >= other.end && std::ranges::all_of(excluded, [&](const ExcludedTransaction& one) {
               return other.excluded.first_of(one.producer).value_or(other.end) <=
                      std::max(first, one.first);
           });
}

OffsetRange OffsetRange::part(std::int64_t from, std::int64_t to) const {
    OffsetRange range{
        .first = from, .end = to, .excluded = excluded.before(to), .compacted_end = compacted_end};
    if (is_dense()) range.record_count = to - from;
    if (from == first && to == end) range.record_count = record_count;
    if (to == end) range.epoch = epoch;
    return range;
}

std::vector<std::int64_t> stable_ends(std::span<const OffsetRange> ranges) {
    std::vector<std::int64_t> ends;
    ends.reserve(ranges.size());
    for (const OffsetRange& range : ranges) ends.push_back(range.stable_end());
    return ends;
}

bool are_same_cuts(std::span<const OffsetRange> one, std::span<const OffsetRange> other) {
    return std::ranges::equal(one, other, [](const OffsetRange& first, const OffsetRange& second) {
        return first.end == second.end && first.excluded == second.excluded;
    });
}

std::int64_t sum_of_ends(std::span<const OffsetRange> ranges) {
    std::int64_t sum = 0;
    for (const OffsetRange& range : ranges) sum += std::min(range.end, INT64_MAX - sum);
    return sum;
}

}  // namespace dlog::contract
