/// Extracts from a bound plan the filters, the order and the limit that an index of a keyed table
/// can serve.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// The conditions that every row needed by the plan satisfies. The plan keeps its own filters,
/// which may reject more rows. Columns are the table's own, and each value has its column's type.
struct ScanConditions {
    /// `=`, IN or IS NULL: the column has one of the values.
    struct Choice {
        duckdb::idx_t column = 0;
        std::vector<duckdb::Value> values = {};
    };
    /// `a > 1`, or `(a, b) <= (1, 2)`. No value is NULL. A NULL in a column sorts as the greatest
    /// value.
    struct Bound {
        std::vector<duckdb::idx_t> columns = {};
        std::vector<duckdb::Value> values = {};
        bool is_lower = false;
        bool is_inclusive = false;
    };
    struct Order {
        std::optional<duckdb::idx_t> column;  ///< unset if the sort key is not a plain column
        bool is_descending = false;
        bool has_nulls_first = false;
    };

    std::vector<Choice> choices;
    std::vector<Bound> bounds;
    std::vector<duckdb::idx_t> never_null;

    /// LIMIT plus OFFSET: the plan needs only this many of the rows that pass all `filters`, taken
    /// in the order of `orders`. If it is unset, `filters` and `orders` are meaningless.
    std::optional<std::size_t> limit;
    std::vector<Order> orders;
    /// The filters, rewritten to run on chunks that begin with the scan's `places`.
    std::vector<duckdb::unique_ptr<duckdb::Expression>> filters;
};

/// Whether a filter on `child`'s columns above `join` can be pushed down to `child`.
[[nodiscard]] bool passes_rows_on(const duckdb::LogicalOperator& join,
                                  const duckdb::LogicalOperator& child);

/// `above` lists the operators from the plan's root to the scan's parent. `places` are positions in
/// `KeyedRows::types`, and must include all table columns that the scan outputs.
[[nodiscard]] ScanConditions find_conditions(duckdb::ClientContext& context,
                                             const duckdb::LogicalGet& scan,
                                             std::span<duckdb::LogicalOperator* const> above,
                                             const std::vector<duckdb::idx_t>& places);

}  // namespace dlog::duck
