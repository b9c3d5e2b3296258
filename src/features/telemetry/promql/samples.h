/// Reads the samples for one request: from the cache, and by SQL where the cache lacks them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "contract/log.h"
#include "telemetry/promql/blocks.h"
#include "telemetry/promql/packed_samples.h"
#include "telemetry/promql/sample_cache.h"
#include "telemetry/promql/sample_table.h"
#include "telemetry/promql/storage.h"
#include "wire/api/api.h"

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

    /// `source` and `log` belong to the requesting user. If `cache` is null, all reads use SQL.
    Samples(api::Source& source, contract::Log& log, SharedSampleCache* cache, Timestamp now)
        : request_{log, source, now},
          cache_(cache),
          blocks_(source),
          packs_(source, log, request_.snapshot, cache) {}

    [[nodiscard]] PackedSamples& packs() { return packs_; }

    Result<void> select(const Selection& selection, SeriesSet& into) override;
    bool is_cancelled() const override { return request_.source.is_cancelled(); }
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(const Selection& selection, const TakeLabels& take);
    /// Calls `take` at least once for each value of the label `name` in those series, or for each
    /// of their label names if `name` is empty.
    [[nodiscard]] Result<void> each_label(const Selection& selection, std::string_view name,
                                          const TakeText& take);

    /// Call it before and after a statement on the sample table that this class does not run.
    [[nodiscard]] Result<void> take_snapshot();
    /// True if a call has failed for a reason that a new request will not meet.
    [[nodiscard]] bool can_retry() const {
        return has_discarded_ || request_.snapshot.is_outdated();
    }

    [[nodiscard]] Counts counts() const { return {from_view_, from_sql_, request_.packed_samples}; }

  private:
    using ReadBlock = std::function<Result<void>(ByteView)>;
    using ReadTable = std::function<Result<void>(SampleTable&)>;

    /// Passes each source of the selection's samples to one of the functions.
    [[nodiscard]] Result<void> each_source(const Selection& selection, const ReadBlock& read_block,
                                           const ReadTable& read_table);
    [[nodiscard]] Result<void> update_cover(const Selection& selection);
    /// Removes the block from the cache if it cannot be decoded.
    [[nodiscard]] Result<void> read_or_discard(const contract::BlockPtr& block,
                                               const ReadBlock& read_block);
    [[nodiscard]] ReadTable series_reader(const Selection& selection, const TakeLabels& take);

    SampleCache::Request request_;
    SharedSampleCache* cache_;
    BlockReader blocks_;
    PackedSamples packs_;
    /// Serves all selections that begin at `covered_ms_` or later.
    std::optional<Cover> cover_;
    std::int64_t covered_ms_ = 0;
    std::size_t from_view_ = 0;
    std::size_t from_sql_ = 0;
    bool has_discarded_ = false;
};

}  // namespace dlog::promql
