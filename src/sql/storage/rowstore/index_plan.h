/// Chooses the indexes that can serve a statement, and the key ranges to read from them.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/scan_conditions.h"
#include "tables/table_indexes.h"

namespace dlog::duck {

/// Encodes the index keys of `rows`, which begins with `columns`. Keys compare bytewise in row
/// order. A multi-column key is the concatenation of its columns' keys.
[[nodiscard]] duckdb::Vector sort_keys(duckdb::DataChunk& rows,
                                       std::span<const SortColumn> columns);
/// Returns a bound above all keys with the prefix `key`, and below all later keys. `key` must
/// consist of whole columns.
[[nodiscard]] std::string after(std::string key);

/// The half-open key range [`from`, `to`).
struct KeyRange {
    std::string from;
    std::string to;
};

struct IndexPlan {
    TableIndex index;
    /// The number of leading index columns that `=`, IN or IS NULL fixes. Each combination of their
    /// values is a group.
    std::size_t fixed_count = 0;
    /// The key ranges of each group, in read order. No two ranges overlap.
    std::vector<std::vector<KeyRange>> groups = {};
    /// Whether a range condition restricts the first index column that is not fixed to a value.
    bool is_bounded = false;

    /// The number of rows needed from each group; see `ScanConditions::limit`.
    std::optional<std::size_t> limit = {};
    bool is_backward = false;
    /// One entry for each index column, after the equality-matched ones, whose order matches ORDER
    /// BY. True means that the orders differ in where they put NULL.
    std::vector<bool> misplaces_nulls = {};
    /// ORDER BY has further sort keys, so all rows that tie with the last row are needed.
    bool has_other_orders = false;
};

/// Returns the usable index plans, starting with the one estimated to read the fewest rows.
[[nodiscard]] std::vector<IndexPlan> plan_indexes(const KeyedTable& table,
                                                  const ScanConditions& conditions);

}  // namespace dlog::duck
