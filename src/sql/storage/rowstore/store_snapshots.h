/// Takes a statement's snapshots of a keyed table's row stores.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/store_state.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Advances the row stores of `partitions` (all, if empty) to the transaction's snapshot. Those
/// with a large lag replay in parallel. Returns them in partition list order, each at its cut:
/// the snapshot's, or that of `at`. May throw.
[[nodiscard]] std::vector<StoreAt> snapshot_stores(duckdb::ClientContext& context,
                                                   KeyedTable& table,
                                                   const std::optional<PointInTime>& at,
                                                   std::span<const std::int32_t> partitions = {});

}  // namespace dlog::duck
