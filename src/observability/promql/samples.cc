#include "promql/samples.h"

#include <algorithm>

#include "base/result.h"

namespace dlog::promql {

Result<Selection> Samples::take_recent(const Selection& selection,
                                       const RecentSamples::TakePoints& take) {
    Selection rest = selection;
    if (view_ == nullptr || selection.last_ms < now_.ms - kRecentMs) return rest;
    bool is_usable = false;
    const auto use = [&](SampleCache& view) -> Result<void> {
        if (generation_ != view.generation()) {
            const std::uint64_t read_before = view.read_count();
            DLOG_TRY_ASSIGN(const bool is_complete, view.update(log_, source_, now_));
            counts_.into_view += view.read_count() - read_before;
            if (!is_complete) return {};
            generation_ = view.generation();
        }
        is_usable = true;
        rest.last_ms = std::min(selection.last_ms, view.samples().first_ms() - 1);
        return view.samples().select(selection, source_, take);
    };
    DLOG_TRY(view_->with_lock(source_, use));
    if (!is_usable) view_ = nullptr;
    return rest;
}

Result<void> Samples::select(const Selection& selection, SeriesSet& into) {
    const auto take = [&](const Labels& labels, std::span<const Point> points) -> Result<void> {
        counts_.from_view += points.size();
        DLOG_TRY_ASSIGN(Series* const series, into.find(labels));
        return into.add(*series, points);
    };
    DLOG_TRY_ASSIGN(const Selection rest, take_recent(selection, take));
    if (rest.first_ms > rest.last_ms) return {};
    DLOG_TRY_ASSIGN(const std::size_t count, SampleTable(source_).select(rest, into));
    counts_.from_sql += count;
    return {};
}

Result<void> Samples::each_series(const Selection& selection, const TakeLabels& take) {
    const auto take_labels = [&](const Labels& labels, std::span<const Point> /*points*/) {
        return take(labels);
    };
    DLOG_TRY_ASSIGN(const Selection rest, take_recent(selection, take_labels));
    if (rest.first_ms > rest.last_ms) return {};
    return SampleTable(source_).each_series(rest, take);
}

}  // namespace dlog::promql
