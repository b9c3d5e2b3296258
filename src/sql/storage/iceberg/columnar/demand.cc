#include "iceberg/columnar/demand.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "base/assert.h"

namespace dlog::columnar {
namespace {

constexpr std::size_t kStepsMax = 256;
/// Counts saturate here, so that repeated reads of a growing partition leave few map entries.
constexpr int kCountMax = 8;

}  // namespace

template <class Change>
void Demand::change(OffsetSpan offsets, const Change& changed) {
    if (offsets.is_empty()) return;
    for (const std::int64_t at : {offsets.first, offsets.end}) {
        const auto behind = counts_.upper_bound(at);
        counts_.try_emplace(at, behind == counts_.begin() ? 0 : std::prev(behind)->second);
    }
    for (auto step = counts_.find(offsets.first); step->first < offsets.end; ++step)
        step->second = changed(step->second);
    while (counts_.size() > kStepsMax) counts_.erase(counts_.begin());
    int before = 0;
    for (auto step = counts_.begin(); step != counts_.end();) {
        const int count = step->second;
        step = count == before ? counts_.erase(step) : std::next(step);
        before = count;
    }
    DLOG_ASSERT(before == 0, before);
}

void Demand::add_read(OffsetSpan read) {
    change(read, [](int count) { return std::min(count + 1, kCountMax); });
}

void Demand::forget(OffsetSpan offsets) {
    change(offsets, [](int) { return 0; });
}

std::vector<OffsetSpan> Demand::read_at_least(int times) const {
    DLOG_ASSERT(times >= 1 && times <= kCountMax, times);
    std::vector<OffsetSpan> found;
    for (auto step = counts_.begin(); step != counts_.end(); ++step) {
        if (step->second < times) continue;
        if (found.empty() || found.back().end != step->first)
            found.push_back({.first = step->first});
        found.back().end = std::next(step)->first;
    }
    return found;
}

}  // namespace dlog::columnar
