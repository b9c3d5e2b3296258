/// Extracts from a bound plan the filters, the order and the limit that a search index can serve.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// How the operators above a table's scan use its rows. Projections are inlined, so expressions
/// refer only to the scan's columns.
struct ScanUse {
    /// A condition that every row needed by the plan satisfies.
    struct Filter {
        BoundPtr condition;
        /// Its place in the plan. It may be removed if the scan enforces it.
        BoundPtr* original = nullptr;
    };
    /// The first sort key of ORDER BY.
    struct Order {
        BoundPtr key;
        bool is_descending = false;
        bool has_nulls_first = false;
        /// Further sort keys decide among the rows with equal keys.
        bool needs_ties = false;
    };

    std::vector<Filter> filters;
    /// LIMIT plus OFFSET: the plan needs only this many of the rows that pass all `filters`, taken
    /// in `order` if there is one. If it is unset, `order` is meaningless.
    std::optional<std::size_t> limit;
    std::optional<Order> order;
};

/// `above` lists the operators from the plan's root to the scan's parent.
[[nodiscard]] ScanUse find_scan_use(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                                    std::span<duckdb::LogicalOperator* const> above);

/// Returns the id of the scan's column if the expression is a reference to one.
[[nodiscard]] std::optional<duckdb::column_t> scanned_column(const duckdb::LogicalGet& scan,
                                                             const duckdb::Expression& expression);

}  // namespace dlog::duck
