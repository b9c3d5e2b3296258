#include "promql/recent_samples.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::promql {
namespace {

/// Estimates a series' memory without its points: two copies of its labels and two map entries.
std::size_t series_bytes(const std::string& key, const Labels& labels) {
    constexpr std::size_t kEntryBytes = 256;
    return kEntryBytes + key.size() + labels.key().size();
}

}  // namespace

void RecentSamples::add(const SampleRow& row) {
    if (row.point.ms < first_ms_) return;
    row.write_key(key_);
    auto found = series_.find(key_);
    if (found == series_.end()) {
        std::optional<Labels> labels = labels_of(row.name, row.labels);
        if (!labels) return;
        bytes_ += series_bytes(key_, *labels);
        found = series_.emplace(key_, Entry{*std::move(labels)}).first;
        by_name_[std::string(row.name)].push_back(&found->second);
    }
    std::vector<Point>& points = found->second.points;
    if (!points.empty() && row.point.ms <= points.back().ms) found->second.is_sorted = false;
    if (points.size() == points.capacity()) {
        // Grow by a quarter, because doubling would leave a third of the memory unused.
        const std::size_t more = points.size() / 4 + 4;
        points.reserve(points.size() + more);
        bytes_ += more * sizeof(Point);
    }
    points.push_back(row.point);
}

void RecentSamples::forget_before(std::int64_t ms) {
    DLOG_ASSERT(ms >= first_ms_, ms, first_ms_);
    first_ms_ = ms;
    bytes_ = 0;
    for (auto& [key, entry] : series_) {
        std::erase_if(entry.points, [&](const Point& point) { return point.ms < ms; });
        entry.points.shrink_to_fit();
        if (entry.points.empty()) continue;
        bytes_ += series_bytes(key, entry.labels) + entry.points.capacity() * sizeof(Point);
    }
    for (auto& [name, entries] : by_name_)
        std::erase_if(entries, [](const Entry* entry) { return entry->points.empty(); });
    std::erase_if(by_name_, [](const auto& named) { return named.second.empty(); });
    std::erase_if(series_, [](const auto& keyed) { return keyed.second.points.empty(); });
}

Result<void> RecentSamples::select(const Selection& selection, const api::Source& source,
                                   const TakePoints& take) {
    const auto select_of = [&](const std::vector<Entry*>& entries) -> Result<void> {
        for (Entry* entry : entries) {
            DLOG_TRY(api::check_cancelled(source));
            if (!selection.filter.passes(entry->labels)) continue;
            if (!entry->is_sorted) sort_points(entry->points);
            entry->is_sorted = true;
            const auto points =
                points_between(entry->points, selection.first_ms, selection.last_ms);
            if (!points.empty()) DLOG_TRY(take(entry->labels, points));
        }
        return {};
    };
    if (const std::vector<std::string>* names = selection.filter.names()) {
        for (const std::string& name : *names) {
            const auto found = by_name_.find(name);
            if (found != by_name_.end()) DLOG_TRY(select_of(found->second));
        }
        return {};
    }
    for (const auto& [name, entries] : by_name_) {
        DLOG_TRY(api::check_cancelled(source));
        if (selection.filter.passes_name(name)) DLOG_TRY(select_of(entries));
    }
    return {};
}

}  // namespace dlog::promql
