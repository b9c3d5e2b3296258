/// A cache of the hours in which each series of `dlog_metrics` has samples. It serves the label and
/// series endpoints, which would otherwise scan all samples of their time range.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/api.h"
#include "base/time.h"
#include "contract/log.h"
#include "contract/read_mark.h"
#include "promql/sample_table.h"

namespace dlog::promql {

/// Not thread-safe. The index covers one offset range of each partition, which grows at both ends.
/// It is rebuilt if the log loses one of those records.
class SeriesIndex {
  public:
    explicit SeriesIndex(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Whether indexing all records since the selection's start costs about as much as scanning the
    /// selection once. Column files already narrow a selection that lists its metric names.
    [[nodiscard]] static bool suits(const Selection& selection, Timestamp now);

    /// Reads records with the privileges of the user of `log` and `source`. Returns true if the
    /// index now has all samples since `first_ms`, and the user may read them.
    [[nodiscard]] Result<bool> update(contract::Log& log, api::Source& source,
                                      std::int64_t first_ms, Timestamp now);

    /// Calls `take` for the series that have a sample in a whole hour of the selection. Returns the
    /// partial hours at its ends that may have further series. The selection must suit the index.
    [[nodiscard]] Result<std::vector<Selection>> each_series(const Selection& selection,
                                                             const api::Source& source,
                                                             const TakeLabels& take) const;

  private:
    /// A bitmap of the 64 hours from `first`, which is a multiple of 64.
    struct Hours {
        std::int64_t first = 0;
        std::uint64_t bits = 0;
    };
    struct LabelsHash {
        std::size_t operator()(const Labels& labels) const {
            return std::hash<std::string>()(labels.key());
        }
    };
    struct Partition {
        /// The offsets [`first`, `next`) are indexed.
        std::int64_t first = 0;
        std::int64_t next = 0;
        /// Bounds on the records read. They are wider than that range after a failed update.
        std::int64_t lowest = 0;
        contract::ReadMark mark = {};
    };
    using Ranges = std::vector<contract::OffsetRange>;

    void clear();
    [[nodiscard]] Result<bool> catch_up(contract::Log& log, api::Source& source,
                                        std::int64_t first_ms);
    [[nodiscard]] Result<bool> can_resume(contract::Log& log, const contract::TopicPtr& topic,
                                          const Ranges& ranges,
                                          const std::vector<std::int64_t>& firsts) const;
    [[nodiscard]] Result<void> read(api::Source& source, std::size_t number, std::int64_t first,
                                    std::int64_t end);

    const std::size_t bytes_max_;
    std::size_t bytes_ = 0;
    contract::TopicPtr topic_;  ///< null while the index is empty
    std::vector<Partition> partitions_;
    /// The bitmaps of a series are sorted.
    std::unordered_map<Labels, std::vector<Hours>, LabelsHash> series_;
    /// Set when the series did not fit in memory. The index is disabled until this time.
    Timestamp paused_until_ = {};
};

}  // namespace dlog::promql
