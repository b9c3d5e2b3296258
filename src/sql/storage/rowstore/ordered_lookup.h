/// Finds rows of a keyed table through the ordered indexes of its row stores, without a scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/index_plan.h"
#include "rowstore/scan_conditions.h"
#include "rowstore/store_state.h"
#include "tables/keyed_table.h"
#include "tables/write_set.h"

namespace dlog::duck {

/// The rows that a statement sees: the row store snapshots, overlaid with its write set.
struct SeenRows {
    const KeyedTable& table;
    std::vector<StoreAt> views;
    /// Null for a time travel query.
    const Changes* changes = nullptr;
};

/// Returns a superset of the rows that `conditions` requires, in any order. The rows have
/// `columns`, which are positions in `KeyedRows::types`. Returns null if a scan would be faster or
/// the index is unavailable, or if it would read more than `most` rows. May throw.
[[nodiscard]] duckdb::unique_ptr<duckdb::ColumnDataCollection> find_ordered_rows(
    duckdb::ClientContext& context, const SeenRows& seen, const std::vector<duckdb::idx_t>& columns,
    const ScanConditions& conditions, const IndexPlan& plan, std::size_t most = SIZE_MAX);

}  // namespace dlog::duck
