/// The views of a keyed table's partitions as a statement sees them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Brings the views of the `partitions`, or of all if these are empty, up to the transaction's
/// snapshot. Those that are far behind read their records at the same time. Returns them in that
/// order, with the offsets as of which the statement reads them: now, or `at`. Throws.
[[nodiscard]] std::vector<ViewAt> see_views(duckdb::ClientContext& context, KeyedTable& table,
                                            const std::optional<PointInTime>& at,
                                            std::span<const std::int32_t> partitions = {});

}  // namespace dlog::duck
