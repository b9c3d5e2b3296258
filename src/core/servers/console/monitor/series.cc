#include "console/monitor/series.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/joined.h"
#include "base/json.h"
#include "console/monitor/report.h"

namespace dlog::monitor {

namespace {

std::vector<std::string> most_lagging_groups(std::vector<GroupRow> groups) {
    sort_by_lag(groups);
    groups.resize(std::min(groups.size(), Series::kGroupsMax));
    std::vector<std::string> ids;
    for (GroupRow& group : groups) ids.push_back(std::move(group.id));
    return ids;
}

/// Returns true if the cluster was idle throughout, so that both reports would have the same record
/// counts and lags.
bool is_at_rest(const Snapshots& sooner, const Snapshots& later) {
    const auto is_same = [&](const SnapshotPtr& look) {
        const Snapshot& last = *later.now;
        return look->topics == last.topics && look->partitions == last.partitions &&
               look->groups == last.groups;
    };
    return is_same(sooner.now) && std::ranges::all_of(sooner.earlier, is_same) &&
           std::ranges::all_of(later.earlier, is_same);
}

std::string curve_json(const Curve& curve, int digits) {
    return json_array(curve, [digits](const std::optional<double>& value) {
        return value ? decimal(*value, digits) : "null";
    });
}

}  // namespace

Series make_series(const History& history, const SeriesQuery& question, VisibleScope& scope) {
    const std::size_t count = question.step_count;
    DLOG_ASSERT(count > 0 && question.step.ms() > 0, count, question.step.ns);
    const auto time_of = [&](std::size_t i) {
        return Timestamp{question.until.ms -
                         static_cast<std::int64_t>(count - 1 - i) * question.step.ms()};
    };
    Series series{.from = time_of(0),
                  .step = question.step,
                  .records_in = Curve(count),
                  .records_out = Curve(count)};
    std::optional<Snapshots> later;
    Report report;
    for (std::size_t i = count; i-- > 0;) {
        const std::optional<Snapshots> looks = history.snapshots_at(time_of(i));
        if (!looks) break;
        if (!later || (looks->now != later->now && !is_at_rest(*looks, *later))) {
            report = compare(*looks, scope, TopicRows::kNone);
        }
        if (!later) {
            for (const std::string& id : question.group ? std::vector{*question.group}
                                                        : most_lagging_groups(report.groups)) {
                series.lag[id].resize(count);
            }
        }
        later = looks;
        // The first snapshot has no predecessor, so it has no rates.
        if (looks->before != looks->now) {
            series.records_in[i] = report.records_in;
            series.records_out[i] = report.records_out;
        }
        for (auto& [id, lag] : series.lag) {
            const auto row = std::ranges::lower_bound(report.groups, id, {}, &GroupRow::id);
            if (row != report.groups.end() && row->id == id) lag[i] = static_cast<double>(row->lag);
        }
    }
    return series;
}

std::string series_json(const Series& series) {
    const auto lag_json = [](const auto& group) {
        return json_string(group.first) + ':' + curve_json(group.second, 0);
    };
    return json_object({{"from_ms", std::to_string(series.from.ms)},
                        {"step_ms", std::to_string(series.step.ms())},
                        {"records_in", curve_json(series.records_in, 1)},
                        {"records_out", curve_json(series.records_out, 1)},
                        {"lag", '{' + joined(series.lag, ",", lag_json) + '}'}});
}

}  // namespace dlog::monitor
