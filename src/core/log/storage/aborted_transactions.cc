#include "storage/aborted_transactions.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::storage {

void EndedTransactions::add(const EndedTransaction& ended, std::optional<Offset> first_open) {
    DLOG_ASSERT(ended.first_offset < ended.marker_offset, ended.first_offset, ended.marker_offset);
    DLOG_ASSERT(aborted_.empty() || aborted_.back().marker_offset < ended.marker_offset,
                ended.marker_offset);
    uncommitted_.push_back(ended);
    if (ended.is_commit) return;
    aborted_.push_back({.producer_id = ended.producer_id,
                        .first_offset = ended.first_offset,
                        .marker_offset = ended.marker_offset,
                        .last_stable_offset = first_open.value_or(ended.marker_offset + 1),
                        .record_count = ended.record_count});
}

void EndedTransactions::truncate_end(Offset end) {
    while (!aborted_.empty() && aborted_.back().marker_offset >= end) aborted_.pop_back();
    while (!uncommitted_.empty() && uncommitted_.back().marker_offset >= end) {
        uncommitted_.pop_back();
    }
}

void EndedTransactions::truncate_start(Offset start) {
    const auto first =
        std::ranges::lower_bound(aborted_, start, {}, &AbortedTransaction::marker_offset);
    aborted_.erase(aborted_.begin(), first);
}

void EndedTransactions::committed(Offset high_watermark) {
    const auto is_committed = [high_watermark](const EndedTransaction& ended) {
        return ended.marker_offset < high_watermark;
    };
    const auto first = std::ranges::find_if_not(uncommitted_, is_committed);
    uncommitted_.erase(uncommitted_.begin(), first);
}

void EndedTransactions::forget_aborted(std::span<const Offset> markers) {
    std::erase_if(aborted_, [&](const AbortedTransaction& aborted) {
        return std::ranges::binary_search(markers, aborted.marker_offset);
    });
}

void EndedTransactions::compacted(Offset from, Offset to) {
    auto at = std::ranges::lower_bound(aborted_, from, {}, &AbortedTransaction::marker_offset);
    for (; at != aborted_.end(); ++at) {
        if (at->first_offset < to) at->record_count = kNotCounted;
        if (at->last_stable_offset >= to) break;
    }
}

std::optional<Offset> EndedTransactions::first_uncommitted(Offset high_watermark) const {
    std::optional<Offset> first;
    for (const EndedTransaction& ended : uncommitted_) {
        if (ended.marker_offset < high_watermark) continue;
        if (!first || ended.first_offset < *first) first = ended.first_offset;
    }
    return first;
}

std::vector<AbortedTransaction> EndedTransactions::aborted_in(Offset from, Offset to) const {
    std::vector<AbortedTransaction> found;
    auto at = std::ranges::lower_bound(aborted_, from, {}, &AbortedTransaction::marker_offset);
    for (; at != aborted_.end(); ++at) {
        if (at->first_offset < to) found.push_back(*at);
        if (at->last_stable_offset >= to) break;
    }
    return found;
}

std::optional<std::int64_t> EndedTransactions::count_aborted(Offset from, Offset to) const {
    std::int64_t count = 0;
    auto at = std::ranges::lower_bound(aborted_, from, {}, &AbortedTransaction::marker_offset);
    for (; at != aborted_.end(); ++at) {
        if (at->first_offset < to) {
            const bool is_inside = at->first_offset >= from && at->marker_offset < to;
            if (!is_inside || at->record_count == kNotCounted) return std::nullopt;
            count += at->record_count;
        }
        if (at->last_stable_offset >= to) break;
    }
    return count;
}

}  // namespace dlog::storage
