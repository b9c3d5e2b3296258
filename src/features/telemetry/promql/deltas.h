/// Adds up the samples of metrics with delta temporality. They are stored as increments, because a
/// running total would need one node that sees all of a series' samples once, and in order.
#pragma once

#include <vector>

#include "telemetry/promql/rows.h"
#include "telemetry/promql/sample_table.h"
#include "telemetry/promql/storage.h"

namespace dlog::promql {

/// Replaces the deltas of each series by points with the sum of all its deltas so far. `found` has
/// all deltas of the selection, and `table` supplies the earlier ones.
[[nodiscard]] Result<void> accumulate_deltas(const Selection& selection, SampleTable& table,
                                             SeriesSet& found);

/// Moves the deltas of each series to a new series at the end, which has `is_delta` set.
void separate_deltas(std::vector<Series>& all);

/// Returns the sum of two results of `rate` or `increase`, of which the first may be absent. The
/// sum is absent if they have incompatible types.
[[nodiscard]] Value add_increases(const Value& first, Value second);

/// Returns the sum of the deltas in a range, divided by `seconds`.
[[nodiscard]] Value increase_of(const Value& sum, double seconds);

}  // namespace dlog::promql
