#include "promql/recent_samples.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::promql {
namespace {

/// Estimates a series' memory without its points: two copies of its labels and two map entries.
std::size_t series_bytes(const std::string& key, const Labels& labels) {
    constexpr std::size_t kEntryBytes = 256;
    return kEntryBytes + key.size() + labels.key().size();
}

/// Returns the number of bytes allocated.
template <class Sample>
std::size_t append_sample(std::vector<Sample>& samples, Sample sample) {
    // Grow by a quarter, because doubling would leave a third of the memory unused.
    const std::size_t more = samples.size() == samples.capacity() ? samples.size() / 4 + 4 : 0;
    samples.reserve(samples.size() + more);
    samples.push_back(sample);
    return more * sizeof(Sample);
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
    Entry& entry = found->second;
    Point point = row.point;
    if (row.histogram != nullptr) {
        bytes_ += row.histogram->bytes();
        point.value = box(entry.histograms, row.histogram);
    }
    if (row.delta_id) {
        if (!entry.deltas.empty() && point.ms <= entry.deltas.back().ms()) entry.is_sorted = false;
        bytes_ += append_sample(entry.deltas, {point, *row.delta_id});
    } else {
        if (!entry.points.empty() && point.ms <= entry.points.back().ms) entry.is_sorted = false;
        bytes_ += append_sample(entry.points, point);
    }
}

void RecentSamples::forget_before(std::int64_t ms) {
    DLOG_ASSERT(ms >= first_ms_, ms, first_ms_);
    first_ms_ = ms;
    bytes_ = 0;
    for (auto& [key, entry] : series_) {
        std::erase_if(entry.points, [&](const Point& point) { return point.ms < ms; });
        entry.points.shrink_to_fit();
        std::erase_if(entry.deltas, [&](const Delta& delta) { return delta.ms() < ms; });
        entry.deltas.shrink_to_fit();
        if (entry.empty()) continue;
        bytes_ += series_bytes(key, entry.labels) + entry.points.capacity() * sizeof(Point) +
                  entry.deltas.capacity() * sizeof(Delta);
        const std::vector<HistogramPtr> pool = std::exchange(entry.histograms, {});
        const auto keep_histogram = [&](Point& point) {
            if (!is_histogram(point.value)) return;
            point.value = box(entry.histograms, histogram_of(point.value, pool));
            bytes_ += entry.histograms.back()->bytes();
        };
        for (Point& point : entry.points) keep_histogram(point);
        for (Delta& delta : entry.deltas) keep_histogram(delta.point);
    }
    for (auto& [name, entries] : by_name_)
        std::erase_if(entries, [](const Entry* entry) { return entry->empty(); });
    std::erase_if(by_name_, [](const auto& named) { return named.second.empty(); });
    std::erase_if(series_, [](const auto& keyed) { return keyed.second.empty(); });
}

Result<void> RecentSamples::select(const Selection& selection, const api::Source& source,
                                   const TakePoints& take) {
    const auto select_of = [&](const std::vector<Entry*>& entries) -> Result<void> {
        for (Entry* entry : entries) {
            DLOG_TRY(api::check_cancelled(source));
            if (!selection.filter.passes(entry->labels)) continue;
            if (!std::exchange(entry->is_sorted, true)) {
                sort_points(entry->points, entry->histograms);
                sort_deltas(entry->deltas, entry->histograms);
            }
            const auto points =
                points_between(entry->points, selection.first_ms, selection.last_ms);
            const std::vector<Delta>& all = entry->deltas;
            const auto first = std::ranges::lower_bound(all, selection.first_ms, {}, &Delta::ms);
            const std::span<const Delta> deltas(
                first,
                std::ranges::upper_bound(first, all.end(), selection.last_ms, {}, &Delta::ms));
            if (points.empty() && deltas.empty()) continue;
            DLOG_TRY(take(entry->labels, points, entry->histograms, deltas));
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
