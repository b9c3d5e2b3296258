/// The topic `dlog_metrics`, read by SQL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "api/api.h"
#include "promql/storage.h"

namespace dlog::promql {

inline constexpr std::string_view kSampleTopic = "dlog_metrics";

/// A row of the table. A stale marker has the value `kAbsent`.
struct SampleRow {
    std::string_view name;
    std::string_view labels;  ///< JSON
    Point point;

    /// Sets `key` to a string that two rows share only if they belong to the same series.
    void write_key(std::string& key) const { key.assign(name).append(1, '\0').append(labels); }
};

using TakeSample = std::function<Result<void>(const SampleRow&)>;
using TakeLabels = std::function<Result<void>(const Labels&)>;

/// Ignores rows that have no name, or whose labels are not a JSON object of strings.
class SampleTable {
  public:
    explicit SampleTable(api::Source& source) : source_(source) {}

    /// Returns the number of samples added.
    [[nodiscard]] Result<std::size_t> select(const Selection& selection, SeriesSet& into);
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);

    /// Reads the samples at or after `first_ms` from the offsets [`first`, `end`) of a partition.
    [[nodiscard]] Result<void> read_offsets(std::int32_t partition, std::int64_t first,
                                            std::int64_t end, std::int64_t first_ms,
                                            const TakeSample& take);

    /// Returns a SQL prefilter that accepts all rows of the selection, and few others.
    [[nodiscard]] Result<std::string> condition(const Selection& selection);

  private:
    /// Returns the metric names in the selection's time range that pass its `__name__` matchers.
    [[nodiscard]] Result<std::set<std::string>> names(const Selection& selection);
    [[nodiscard]] Result<void> read(const std::string& condition, const TakeSample& take);

    api::Source& source_;
};

/// Returns the labels of a row, or nothing if the row is not a valid series.
[[nodiscard]] std::optional<Labels> labels_of(std::string_view name, std::string_view json);

}  // namespace dlog::promql
