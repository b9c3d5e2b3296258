/// The topic `dlog_metrics`, read by SQL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "contract/log.h"
#include "contract/topic.h"
#include "telemetry/promql/storage.h"
#include "wire/api/api.h"

namespace dlog::promql {

inline constexpr std::string_view kSampleTopic = "dlog_metrics";

/// Returns the topic of the session's database, or null if there is none.
[[nodiscard]] contract::Result<contract::TopicPtr> find_sample_topic(contract::Log& log);

/// The offsets [`first`, `end`) of a partition.
struct Offsets {
    std::int32_t partition = 0;
    std::int64_t first = 0;
    std::int64_t end = 0;

    [[nodiscard]] std::int64_t size() const { return end - first; }
};

/// A row of the table. A stale marker has the value `kAbsent`.
struct SampleRow {
    std::string_view name;
    std::string_view labels;  ///< JSON
    Point point;
    /// If set, the point's value is `histogram_reference(0)`.
    HistogramPtr histogram = nullptr;
    /// Set if the sample is an increment.
    std::optional<std::int64_t> delta_id = {};

    [[nodiscard]] HistogramPool pool() const { return {&histogram, histogram ? 1U : 0U}; }

    /// Sets `key` to a string that two rows share only if they belong to the same series.
    void write_key(std::string& key) const { key.assign(name).append(1, '\0').append(labels); }
    [[nodiscard]] bool has_key(std::string_view key) const {
        return key.size() == name.size() + 1 + labels.size() && key.starts_with(name) &&
               key[name.size()] == '\0' && key.ends_with(labels);
    }
};

using TakeSample = std::function<Result<void>(const SampleRow&)>;
using TakeLabels = std::function<Result<void>(const Labels&)>;

/// Ignores rows that have no name, whose labels are not a JSON object of strings, or whose
/// histogram is invalid.
class SampleTable {
  public:
    /// `topic` says which optional columns exist. If it is null, none does. `part` restricts
    /// `select` and `each_series`.
    explicit SampleTable(api::Source& source, contract::TopicPtr topic = nullptr,
                         std::optional<Offsets> part = {})
        : source_(source), topic_(std::move(topic)), part_(part) {}

    /// Replaces the table by a FROM item with its columns and `_timestamp`.
    void read_from(std::string relation) { relation_ = std::move(relation); }

    /// Returns the number of samples added.
    [[nodiscard]] Result<std::size_t> select(const Selection& selection, SeriesSet& into);
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);

    /// Reads all samples at these offsets, in any order.
    [[nodiscard]] Result<void> read_offsets(const Offsets& offsets, const TakeSample& take);

    /// Receives a sum of floats, or else a histogram and the number of deltas that equal it.
    using TakeSum =
        std::function<Result<void>(const Labels&, double sum, const Histogram*, double count)>;
    /// Reads the distinct deltas before the selection, for at least its series with these names.
    [[nodiscard]] Result<void> read_earlier_deltas(const Selection& selection,
                                                   const std::set<std::string>& names,
                                                   const TakeSum& take);
    [[nodiscard]] Result<void> check_cancelled() const { return api::check_cancelled(source_); }

    /// Returns a SQL prefilter that accepts all rows of the selection, and few others.
    [[nodiscard]] Result<std::string> condition(const Selection& selection);

  private:
    [[nodiscard]] std::string statement(std::string_view columns, std::string_view condition) const;
    /// Returns `name`, or "NULL" if the topic lacks that column.
    [[nodiscard]] std::string column(std::string_view name) const {
        return std::string(topic_ && topic_->find_field(name) != nullptr ? name : "NULL");
    }
    /// Returns an expression for the float of a row, be it a sample or an increment.
    [[nodiscard]] std::string number() const {
        return "coalesce(value::FLOAT8, " + column("delta") + "::FLOAT8)";
    }
    /// Returns a condition that excludes the rows that hold only exemplars.
    [[nodiscard]] std::string is_sample() const;
    /// Returns a condition for the selection's time range in `part_`.
    [[nodiscard]] std::string range_condition(const Selection& selection) const;
    /// Returns the metric names in the selection's time range that pass its `__name__` matchers.
    [[nodiscard]] Result<std::set<std::string>> names(const Selection& selection);
    [[nodiscard]] Result<void> read(const std::string& condition, const TakeSample& take);

    api::Source& source_;
    const contract::TopicPtr topic_;
    const std::optional<Offsets> part_;
    std::string relation_{kSampleTopic};
};

}  // namespace dlog::promql
