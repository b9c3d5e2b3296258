/// The background task that keeps the search indexes of an engine up to date.
#pragma once

#include <memory>

#include "contract/column_maintainer.h"
#include "search/searchstore/segment_store.h"

namespace dlog::duck {

/// Returns a maintainer that alternates between the jobs of `columns` and those of the segments,
/// and adds up their counters.
[[nodiscard]] std::unique_ptr<contract::ColumnMaintainer> with_segment_maintenance(
    std::unique_ptr<contract::ColumnMaintainer> columns, duckdb::shared_ptr<SegmentStore> store);

}  // namespace dlog::duck
