/// Converts between PromQL's samples and the blocks of `format/tsblock`.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "contract/block_store.h"
#include "telemetry/promql/page_filters.h"
#include "telemetry/promql/sample_table.h"
#include "telemetry/promql/storage.h"
#include "telemetry/tsblock/block.h"
#include "wire/api/api.h"

namespace dlog::promql {

/// Writes the samples of `offsets` to `out`, and buffers about `bytes_max`. Returns their number.
[[nodiscard]] Result<std::size_t> pack_samples(SampleTable& table, const Offsets& offsets,
                                               std::size_t bytes_max, contract::NewBlock& out);
/// Writes the samples of all `inputs` to `out`, and buffers about `bytes_max`.
[[nodiscard]] Result<void> merge_blocks(std::span<const contract::BlockPtr> inputs,
                                        const api::Source& source, std::size_t bytes_max,
                                        contract::NewBlock& out);

using TakeText = std::function<Result<void>(std::string_view)>;

/// Reads blocks for one request. Its results equal those of `SampleTable` for the same offsets.
class BlockReader {
  public:
    explicit BlockReader(const api::Source& source) : source_(source) {}

    void limit_pages(std::size_t bytes_max) { pages_.limit_pages(bytes_max); }

    /// Returns the number of samples added.
    [[nodiscard]] Result<std::size_t> select(ByteView block, const Selection& selection,
                                             SeriesSet& into);
    /// Calls `take` at least once for each series that has a sample in the selection.
    [[nodiscard]] Result<void> each_series(ByteView block, const Selection& selection,
                                           const TakeLabels& take);
    /// Calls `take` for each value of the label `name` in the selection's time range, or for each
    /// label name if `name` is empty. Returns false if there may be more, which only `each_series`
    /// can find.
    [[nodiscard]] Result<bool> each_label(ByteView block, const Selection& selection,
                                          std::string_view name, const TakeText& take);

    /// Without filters, every page of a metric is decompressed. `filters` may be null.
    void use_filters(PageFilters* filters) { filters_ = filters; }
    [[nodiscard]] std::size_t skipped_pages() const { return skipped_pages_; }

  private:
    /// Opens the page, or returns no entries if its filter proves that no series is `wanted`.
    [[nodiscard]] Result<std::span<const tsblock::Entry>> entries_of(
        const tsblock::Page& page, const LabelBloom::Wanted& wanted);
    /// Calls `take` for the matching chunks that overlap the selection, with `labels_` set.
    [[nodiscard]] Result<void> each_chunk(
        ByteView block, const Selection& selection,
        const std::function<Result<void>(const tsblock::Entry&)>& take);
    [[nodiscard]] Result<std::size_t> add_samples(const tsblock::Columns& samples,
                                                  const Selection& selection, SeriesSet& into);

    const api::Source& source_;
    tsblock::PageReader pages_;
    Labels labels_;
    std::vector<Point> points_;
    PageFilters* filters_ = nullptr;
    std::size_t skipped_pages_ = 0;
};

}  // namespace dlog::promql
