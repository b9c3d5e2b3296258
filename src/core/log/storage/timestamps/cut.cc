#include "storage/timestamps/cut.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dlog::storage {

void CutFinder::add(const CommitPage& page) {
    if (is_done_) return;
    if (!has_end_) {
        const auto later = std::ranges::upper_bound(page.entries, time_, {}, &CommitEntry::latest);
        cut_.end = later == page.entries.begin() ? page.start : std::prev(later)->end;
        if (!page.entries.empty()) {
            const CommitEntry& near = later == page.entries.begin() ? *later : *std::prev(later);
            cut_.has_commit_times = !near.is_copy && near.latest > HybridTime{};
        }
        if (later == page.entries.end()) return;
        has_end_ = true;
        if (later->earliest <= time_) {
            gap_ = {.earliest = later->earliest, .latest = later->latest};
            is_done_ = true;
            return;
        }
    }
    const auto first = std::ranges::lower_bound(page.transactions, cut_.end, {},
                                                &CommitTransaction::marker_offset);
    for (const CommitTransaction& ended : std::span(first, page.transactions.end())) {
        const bool is_visible = ended.commit_time != HybridTime{} && ended.commit_time <= time_;
        if (ended.first_offset >= cut_.end || is_visible) continue;
        cut_.excluded.push_back(
            {.first_offset = ended.first_offset, .producer_id = ended.producer_id});
    }
    is_done_ = page.first_open >= cut_.end;
}

CutResult CutFinder::finish(std::span<const TransactionStart> open) {
    if (gap_) return std::unexpected(*gap_);
    for (const TransactionStart& transaction : open) {
        if (transaction.first_offset < cut_.end) cut_.excluded.push_back(transaction);
    }
    std::ranges::sort(cut_.excluded);
    cut_.stable = cut_.excluded.empty() ? cut_.end : cut_.excluded.front().first_offset;
    return std::move(cut_);
}

}  // namespace dlog::storage
