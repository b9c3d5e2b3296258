#include "statements/live/record_counts.h"

#include <algorithm>
#include <limits>

#include "statements/live/time_index.h"

namespace dlog::live {
namespace {

/// Saturates, because the counts of a stored progress are untrusted.
std::int64_t sum_of_counts(std::int64_t one, std::int64_t other) {
    return std::min(one, -kNoTime - other) + other;
}

}  // namespace

void RecordCounts::add(Span cell, std::int64_t retained) {
    const auto at = std::ranges::upper_bound(spans_, cell.from, {}, &Span::to);
    if (at != spans_.end() && at->from < cell.to) {
        at->count = sum_of_counts(at->count, cell.count);
        return;
    }
    spans_.insert(at, cell);
    if (spans_.size() > kSpansMax) merge_two(static_cast<double>(retained));
}

void RecordCounts::merge_two(double retained) {
    std::size_t best = 1;
    double least = std::numeric_limits<double>::max();
    double newer = 1;
    for (std::size_t i = spans_.size() - 1; i > 0; --i) {
        const auto both = static_cast<double>(sum_of_counts(spans_[i - 1].count, spans_[i].count));
        // Only the newest span with a loss matters, so the spans before it merge at no cost.
        const double cost = newer > retained + 1 ? 0 : both / std::min(newer, retained / 8 + 1);
        if (cost <= least) {
            least = cost;
            best = i;
        }
        newer += static_cast<double>(spans_[i].count);
    }
    spans_[best - 1].to = spans_[best].to;
    spans_[best - 1].count = sum_of_counts(spans_[best - 1].count, spans_[best].count);
    spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(best));
}

}  // namespace dlog::live
