/// Counts how often statements have read each offset range of a partition from the log.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "iceberg/columnar/offset_span.h"

namespace dlog::columnar {

/// Read counts by offset range. Memory use is bounded: the lowest offsets are evicted first.
class Demand {
  public:
    void add_read(OffsetSpan read);
    /// Resets the counts of offsets that now have a column file or were deleted from the log.
    void forget(OffsetSpan offsets);
    /// Returns the ranges that were read at least `times` times, sorted and non-adjacent.
    [[nodiscard]] std::vector<OffsetSpan> read_at_least(int times) const;
    [[nodiscard]] bool is_empty() const { return counts_.empty(); }

  private:
    template <class Change>
    void change(OffsetSpan offsets, const Change& changed);

    /// Maps the start of each range to its read count. Adjacent counts differ; the last is 0.
    std::map<std::int64_t, int> counts_;
};

}  // namespace dlog::columnar
