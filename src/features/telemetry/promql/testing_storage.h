/// Series in memory, for tests of the evaluator.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/result.h"
#include "telemetry/promql/storage.h"

namespace dlog::promql {

/// Returns no sample that a selection does not need, so that a wrong selection shows.
class TestingStorage : public Storage {
  public:
    std::map<Labels, std::vector<Point>> series;
    std::vector<HistogramPtr> histograms;  ///< of all series
    std::size_t select_count = 0;
    bool is_stopped = false;

    Result<void> select(const Selection& wanted, SeriesSet& into) override {
        ++select_count;
        for (const auto& [labels, points] : series) {
            if (!wanted.filter.passes(labels)) continue;
            for (const Point& point : points) {
                if (point.ms < wanted.first_ms || point.ms > wanted.last_ms) continue;
                if (wanted.step_ms > 0 &&
                    (wanted.window_end_ms - point.ms) % wanted.step_ms >= wanted.window_ms)
                    continue;
                DLOG_TRY_ASSIGN(Series* const found, into.find(labels));
                DLOG_TRY(into.add(*found, {&point, 1}, histograms));
            }
        }
        return {};
    }
    bool is_cancelled() const override { return is_stopped; }
};

}  // namespace dlog::promql
