/// Reads the samples for one request: recent ones from the cache, and older ones by SQL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "api/api.h"
#include "base/time.h"
#include "contract/log.h"
#include "promql/recent_view.h"
#include "promql/sample_table.h"
#include "promql/storage.h"

namespace dlog::promql {

class Samples final : public Storage {
  public:
    /// The number of samples read from each source. For `each_series`, `from_sql` counts series.
    struct Counts {
        std::size_t from_view = 0;
        std::size_t from_sql = 0;
        /// Samples read to update the cache.
        std::size_t into_view = 0;
    };

    /// `source` and `log` belong to the requesting user. If `view` is null, all reads use SQL.
    Samples(api::Source& source, contract::Log& log, SharedSampleCache* view, Timestamp now)
        : source_(source), log_(log), view_(view), now_(now) {}

    Result<void> select(const Selection& selection, SeriesSet& into) override;
    bool is_cancelled() const override { return source_.is_cancelled(); }
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);

    [[nodiscard]] const Counts& counts() const { return counts_; }

  private:
    /// Passes the cached part of the selection to `take`, and returns the remaining part.
    [[nodiscard]] Result<Selection> take_recent(const Selection& selection,
                                                const RecentSamples::TakePoints& take);
    /// Like `each_series`, without the series index.
    [[nodiscard]] Result<void> scan_series(const Selection& selection, const TakeLabels& take);
    [[nodiscard]] Result<SampleTable> table();

    api::Source& source_;
    contract::Log& log_;
    SharedSampleCache* view_;
    const Timestamp now_;
    /// The cache's generation when this request updated it.
    std::optional<std::uint64_t> generation_;
    Counts counts_;
};

}  // namespace dlog::promql
