/// The conditions of a statement by which an index finds the rows of a keyed table.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// `column = value`, for a column that has an index.
struct FixedValue {
    duckdb::idx_t column = 0;
    /// As `bytes_at` reads it in the column.
    std::string bytes;
};

/// Returns those of the filter, which stands right above the table's scan; the one that finds the
/// fewest rows first. Facts have indexes of subject and object, and graphs of both ends.
std::vector<FixedValue> find_fixed_values(duckdb::ClientContext& context,
                                          const duckdb::LogicalFilter& filter,
                                          const duckdb::LogicalGet& scan, const KeyedTable& table);

/// Whether equal values of the type make equal keys, and no collation says what is equal.
[[nodiscard]] bool is_exact(const duckdb::LogicalType& type);

/// Returns the values that the filter sets the columns of the PRIMARY KEY equal to, in their order.
/// Returns nothing unless it does so for all, and their types are exact.
std::optional<std::vector<duckdb::Value>> find_whole_key(duckdb::ClientContext& context,
                                                         const duckdb::LogicalFilter& filter,
                                                         const duckdb::LogicalGet& scan,
                                                         const KeyedTable& table);

}  // namespace dlog::duck
