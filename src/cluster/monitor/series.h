/// Curves of a cluster's history: one number for each step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "monitor/history.h"
#include "monitor/visible_scope.h"

namespace dlog::monitor {

/// A step for which the history has no look has no value.
using Curve = std::vector<std::optional<double>>;

struct SeriesQuestion {
    Timestamp until;  ///< the time of the last step
    Duration step;
    std::size_t step_count = 0;
    /// If it is not set, the lag of the kGroupsMost groups that lag most at the end.
    std::optional<std::string> group = {};
};

struct Series {
    static constexpr std::size_t kGroupsMost = 100;

    Timestamp from;  ///< the time of the first step
    Duration step;
    /// A second: written to all topics, and committed by all groups.
    Curve records_in = {};
    Curve records_out = {};
    std::map<std::string, Curve> lag = {};
};

/// Takes about as long as one report for each look that differs from the one before.
[[nodiscard]] Series make_series(const History& history, const SeriesQuestion& question,
                                 Sight& sight);
[[nodiscard]] std::string series_json(const Series& series);

}  // namespace dlog::monitor
