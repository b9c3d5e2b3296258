/// Finds the equality conditions that allow an index lookup in a keyed table.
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
    /// The value, encoded as `bytes_at` returns it for the column.
    std::string bytes;
};

/// Returns the indexable conditions of `filter`, which is directly above `scan`, most selective
/// first. Tables of RDF triples have indexes on subject and object, and graphs on both edge
/// endpoints.
std::vector<FixedValue> find_fixed_values(duckdb::ClientContext& context,
                                          const duckdb::LogicalFilter& filter,
                                          const duckdb::LogicalGet& scan, const KeyedTable& table);

/// Whether equal values of this type encode to equal keys, with no collation involved.
[[nodiscard]] bool is_exact(const duckdb::LogicalType& type);

/// Returns the values that the filter equates with the PRIMARY KEY columns, in key order. Returns
/// nothing unless every key column has such a value and an exact type.
std::optional<std::vector<duckdb::Value>> find_whole_key(duckdb::ClientContext& context,
                                                         const duckdb::LogicalFilter& filter,
                                                         const duckdb::LogicalGet& scan,
                                                         const KeyedTable& table);

}  // namespace dlog::duck
