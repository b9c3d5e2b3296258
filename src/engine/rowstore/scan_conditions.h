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

/// The plan needs no row that fails one of the choices or bounds. It may need fewer: its own
/// filters stay where they are. Columns are the table's own, and each value has its column's type.
struct ScanConditions {
    /// `=`, IN or IS NULL: the column has one of the values.
    struct Choice {
        duckdb::idx_t column = 0;
        std::vector<duckdb::Value> values = {};
    };
    /// `a > 1`, or `(a, b) <= (1, 2)`. No value is NULL, which counts as the greatest in a column.
    struct Bound {
        std::vector<duckdb::idx_t> columns = {};
        std::vector<duckdb::Value> values = {};
        bool is_lower = false;
        bool is_inclusive = false;
    };
    struct Order {
        std::optional<duckdb::idx_t> column;  ///< nothing for any other expression
        bool is_descending = false;
        bool has_nulls_first = false;
    };

    std::vector<Choice> choices;
    std::vector<Bound> bounds;
    std::vector<duckdb::idx_t> never_null;

    /// LIMIT plus OFFSET: of the rows that pass all `filters`, the plan needs only so many, the
    /// first by `orders`. Without it, those two mean nothing.
    std::optional<std::size_t> limit;
    std::vector<Order> orders;
    /// They can be run on chunks that begin with the scan's `places`.
    std::vector<duckdb::unique_ptr<duckdb::Expression>> filters;
};

/// `above` has the operators from the plan's root to the scan's parent. `places` has all own
/// columns that the scan gives, among other places in `KeyedRows::types`.
[[nodiscard]] ScanConditions find_conditions(duckdb::ClientContext& context,
                                             const duckdb::LogicalGet& scan,
                                             std::span<duckdb::LogicalOperator* const> above,
                                             const std::vector<duckdb::idx_t>& places);

/// Returns the list if the plan is `SELECT unnest(list)`, which DuckDB makes of `ANY (list)`.
duckdb::unique_ptr<duckdb::Expression>* unnested_list(const duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
