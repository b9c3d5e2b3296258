/// Time series over a cluster's history, with one value per step.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "console/monitor/history.h"
#include "console/monitor/visible_scope.h"

namespace dlog::monitor {

/// One value per time step; unset for a step at which the history has no snapshot.
using Curve = std::vector<std::optional<double>>;

struct SeriesQuery {
    Timestamp until;  ///< The time of the last step.
    Duration step;
    std::size_t step_count = 0;
    /// The consumer group to report. If unset, the kGroupsMax groups with the highest lag at the
    /// last step are reported.
    std::optional<std::string> group = {};
};

struct Series {
    static constexpr std::size_t kGroupsMax = 100;

    Timestamp from;  ///< The time of the first step.
    Duration step;
    /// Records per second: written to all topics, and committed by all groups.
    Curve records_in = {};
    Curve records_out = {};
    std::map<std::string, Curve> lag = {};
};

/// Costs about one report for each snapshot that differs from the previous one.
[[nodiscard]] Series make_series(const History& history, const SeriesQuery& question,
                                 VisibleScope& scope);
[[nodiscard]] std::string series_json(const Series& series);

}  // namespace dlog::monitor
