/// Finds rows of a keyed table by the ordered indexes of its views, without a scan.
#pragma once

#include <cstdint>
#include <vector>

#include "tables/write_set.h"
#include "duck/duckdb.h"
#include "rowstore/index_plan.h"
#include "tables/keyed_table.h"
#include "rowstore/scan_conditions.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// The rows that a statement sees: those of the `views`, with its `changes`.
struct SeenRows {
    const KeyedTable& table;
    std::vector<ViewAt> views;
    /// Null for a statement that reads the past.
    const Changes* changes = nullptr;
};

/// Returns all rows that the statement needs by its `conditions`, and maybe some more, in any
/// order. They have the `columns`, which are places in `KeyedRows::types`. Returns null if a scan
/// would be faster, or the statement has to do without the index. Throws.
[[nodiscard]] duckdb::unique_ptr<duckdb::ColumnDataCollection> find_ordered_rows(
    duckdb::ClientContext& context, const SeenRows& seen, const std::vector<duckdb::idx_t>& columns,
    const ScanConditions& conditions, const IndexPlan& plan);

}  // namespace dlog::duck
