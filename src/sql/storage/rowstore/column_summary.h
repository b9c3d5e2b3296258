/// The planner's statistics for a column whose rows are in several parts of row stores.
#pragma once

#include <cstdint>
#include <span>

#include <duckdb/storage/statistics/distinct_statistics.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The statistics of one part. DuckDB relies on the bounds, so they must include every row.
struct PartStatistics {
    duckdb::BaseStatistics values;
    std::int64_t row_count = 0;
};

/// Accumulates the statistics of values that DuckDB does not store. Not thread-safe.
class ColumnSummary {
  public:
    [[nodiscard]] static bool supports(const duckdb::LogicalType& type);

    explicit ColumnSummary(const duckdb::LogicalType& type);

    /// Adds the rows [`first`, `end`) of a flat vector.
    void add(const duckdb::Vector& values, duckdb::idx_t first, duckdb::idx_t end);
    [[nodiscard]] std::int64_t row_count() const { return row_count_; }
    [[nodiscard]] PartStatistics statistics() const;

  private:
    duckdb::BaseStatistics values_;
    duckdb::DistinctStatistics distinct_;
    std::int64_t row_count_ = 0;
};

/// Returns the statistics of the union of the parts.
[[nodiscard]] duckdb::BaseStatistics combine_statistics(const duckdb::LogicalType& type,
                                                        std::span<PartStatistics> parts);

}  // namespace dlog::duck
