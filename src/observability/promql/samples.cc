#include "promql/samples.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "promql/deltas.h"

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
    const auto take = [&](const Labels& labels, std::span<const Point> points, HistogramPool pool,
                          std::span<const Delta> deltas) -> Result<void> {
        counts_.from_view += points.size() + deltas.size();
        DLOG_TRY_ASSIGN(Series* const series, into.find(labels));
        for (const Delta& delta : deltas) DLOG_TRY(into.add_delta(*series, delta, pool));
        return into.add(*series, points, pool);
    };
    DLOG_TRY_ASSIGN(const Selection rest, take_recent(selection, take));
    DLOG_TRY_ASSIGN(SampleTable rows, table());
    if (rest.first_ms <= rest.last_ms) {
        DLOG_TRY_ASSIGN(const std::size_t count, rows.select(rest, into));
        counts_.from_sql += count;
    }
    into.remove_derived_buckets();
    if (selection.keeps_deltas || into.delta_series().empty()) return {};
    DLOG_TRY(accumulate_deltas(selection, rows, into));
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, log_.find(kSampleTopic));
    if (topic == nullptr) return {};
    DLOG_TRY_ASSIGN(const contract::TopicCuts cuts, log_.ranges({&topic, 1}));
    into.has_partial_totals =
        std::ranges::any_of(cuts.front(), [](const auto& range) { return range.first > 0; });
    return {};
}

Result<SampleTable> Samples::table() {
    DLOG_TRY_ASSIGN(contract::TopicPtr topic, log_.find(kSampleTopic));
    return SampleTable(source_, std::move(topic));
}

Result<void> Samples::each_series(const Selection& selection, const TakeLabels& take) {
    std::vector<Selection> rest{selection};
    const auto use = [&](SeriesIndex& index) -> Result<void> {
        DLOG_TRY_ASSIGN(const bool is_complete,
                        index.update(log_, source_, selection.first_ms, now_));
        if (!is_complete) return {};
        DLOG_TRY_ASSIGN(rest, index.each_series(selection, source_, take));
        return {};
    };
    if (view_ != nullptr && SeriesIndex::suits(selection, now_))
        DLOG_TRY(view_->with_index(source_, use));
    for (const Selection& part : rest) DLOG_TRY(scan_series(part, take));
    return {};
}

Result<void> Samples::scan_series(const Selection& selection, const TakeLabels& take) {
    const auto take_labels = [&](const Labels& labels, auto&&... /*samples*/) {
        return take(labels);
    };
    DLOG_TRY_ASSIGN(const Selection rest, take_recent(selection, take_labels));
    if (rest.first_ms > rest.last_ms) return {};
    DLOG_TRY_ASSIGN(SampleTable rows, table());
    return rows.each_series(rest, [&](const Labels& labels) {
        ++counts_.from_sql;
        return take(labels);
    });
}

}  // namespace dlog::promql
