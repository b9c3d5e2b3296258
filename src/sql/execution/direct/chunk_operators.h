/// Relational operators for inputs that fit into one chunk. They throw if an expression fails.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

using ChunkPtr = duckdb::unique_ptr<duckdb::DataChunk>;
using ChunkExpressions = std::vector<const duckdb::Expression*>;

/// The result has one column for each expression, and owns its values or shares them with `rows`.
[[nodiscard]] ChunkPtr evaluate_on(duckdb::ClientContext& context,
                                   const ChunkExpressions& expressions, duckdb::DataChunk& rows);
/// Returns a flat vector of keys that are equal if all columns are not distinct.
[[nodiscard]] duckdb::Vector equality_keys(duckdb::DataChunk& columns);
void keep_matching(duckdb::ClientContext& context, const duckdb::Expression& condition,
                   duckdb::DataChunk& rows);
void sort_chunk(duckdb::ClientContext& context, std::span<const duckdb::BoundOrderByNode> orders,
                duckdb::DataChunk& rows);

struct RowWindow {
    std::size_t offset = 0;
    std::size_t count = 0;
};
/// Returns nothing for a percentage, and for a value that is NULL or negative.
[[nodiscard]] std::optional<RowWindow> window_of(duckdb::ClientContext& context,
                                                 const duckdb::LogicalLimit& limit);

/// Runs one of `DirectPlan::operators`. Returns null if DuckDB must run the statement.
[[nodiscard]] ChunkPtr apply_operator(duckdb::ClientContext& context,
                                      const duckdb::LogicalOperator& plan, ChunkPtr rows);

}  // namespace dlog::duck
