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

    /// Replaces `key` by a text that rows have in common only if they are of one series.
    void write_key(std::string& key) const { key.assign(name).append(1, '\0').append(labels); }
};

using TakeSample = std::function<Result<void>(const SampleRow&)>;
using TakeLabels = std::function<Result<void>(const Labels&)>;

/// Rows without a name, or whose labels are no object of strings, belong to no series.
class SampleTable {
  public:
    explicit SampleTable(api::Source& source) : source_(source) {}

    /// Returns how many samples it has added.
    [[nodiscard]] Result<std::size_t> select(const Selection& selection, SeriesSet& into);
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);

    /// The samples from `first_ms` on in the records of a partition from `first` on and before
    /// `end`.
    [[nodiscard]] Result<void> read_offsets(std::int32_t partition, std::int64_t first,
                                            std::int64_t end, std::int64_t first_ms,
                                            const TakeSample& take);

    /// A condition that all rows of the selection meet, and few others.
    [[nodiscard]] Result<std::string> condition(const Selection& selection);

  private:
    /// The names of the metrics in the selection, as far as its matchers of `__name__` tell.
    [[nodiscard]] Result<std::set<std::string>> names(const Selection& selection);
    [[nodiscard]] Result<void> read(const std::string& condition, const TakeSample& take);

    api::Source& source_;
};

/// The labels of a row, if it belongs to a series.
[[nodiscard]] std::optional<Labels> labels_of(std::string_view name, std::string_view json);

}  // namespace dlog::promql
