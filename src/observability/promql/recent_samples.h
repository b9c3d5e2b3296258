/// An in-memory store of recent samples, grouped by series.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "promql/sample_table.h"
#include "promql/storage.h"

namespace dlog::promql {

/// Holds exactly the added samples whose time is `first_ms` or later.
class RecentSamples {
  public:
    explicit RecentSamples(std::int64_t first_ms = 0) : first_ms_(first_ms) {}

    [[nodiscard]] std::int64_t first_ms() const { return first_ms_; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    /// Rows may arrive in any order, and may be duplicated.
    void add(const SampleRow& row);
    /// Advances `first_ms`, evicting older samples and any series that become empty.
    void forget_before(std::int64_t ms);

    using TakePoints = std::function<Result<void>(const Labels&, std::span<const Point>,
                                                  HistogramPool, std::span<const Delta>)>;
    /// Calls `take` for each series with samples in the selection. A series is reported more than
    /// once if its rows encode the same labels differently.
    [[nodiscard]] Result<void> select(const Selection& selection, const api::Source& source,
                                      const TakePoints& take);

  private:
    struct Entry {
        Labels labels;
        std::vector<Point> points = {};
        std::vector<HistogramPtr> histograms = {};
        std::vector<Delta> deltas = {};
        bool is_sorted = true;

        [[nodiscard]] bool empty() const { return points.empty() && deltas.empty(); }
    };

    std::int64_t first_ms_;
    std::size_t bytes_ = 0;
    std::unordered_map<std::string, Entry> series_;  ///< by `SampleRow::write_key`
    std::map<std::string, std::vector<Entry*>, std::less<>> by_name_;
    std::string key_;
};

}  // namespace dlog::promql
