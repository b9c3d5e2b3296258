/// The samples as one request reads them: recent ones from the view, and older ones by SQL.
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
    /// Where the samples came from.
    struct Counts {
        std::size_t from_view = 0;
        std::size_t from_sql = 0;
        /// Read to bring the view up to date.
        std::size_t into_view = 0;
    };

    /// `source` and `log` are the asking user's. If `view` is null, all is read by SQL.
    Samples(api::Source& source, contract::Log& log, SharedView* view, Timestamp now)
        : source_(source), log_(log), view_(view), now_(now) {}

    Result<void> select(const Selection& selection, SeriesSet& into) override;
    bool is_cancelled() const override { return source_.is_cancelled(); }
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);

    [[nodiscard]] const Counts& counts() const { return counts_; }

  private:
    /// Gives `take` the part of the selection that the view has, and returns the rest.
    [[nodiscard]] Result<Selection> take_recent(const Selection& selection,
                                                const RecentSamples::TakePoints& take);

    api::Source& source_;
    contract::Log& log_;
    SharedView* view_;
    const Timestamp now_;
    /// That of the view when this request has brought it up to date.
    std::optional<std::uint64_t> generation_;
    Counts counts_;
};

}  // namespace dlog::promql
