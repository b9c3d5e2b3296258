/// The conditions of a statement by which an index finds the rows of a keyed table.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "duck/keyed_table.h"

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

}  // namespace dlog::duck
