/// Implements `contract::BlockStore` with files of the column store.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "columnstore/column_store.h"
#include "contract/column_maintainer.h"

namespace dlog::duck {

/// The `FileName::series` of sample blocks. A new block format needs a new value: an engine removes
/// the series that it does not know.
inline constexpr std::uint64_t kSampleBlockSeries = 1;

/// Whether a `FileName::series_id` is that of a topic's sample blocks.
[[nodiscard]] bool is_sample_block_series(std::string_view series_id);

/// Returns a maintainer that also removes obsolete blocks, and that is a `contract::BlockStore`.
[[nodiscard]] std::unique_ptr<contract::ColumnMaintainer> with_block_files(
    std::unique_ptr<contract::ColumnMaintainer> others, std::shared_ptr<ColumnStore> store);

}  // namespace dlog::duck
