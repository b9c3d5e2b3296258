/// Sorts rows with DuckDB's external sort, without a query plan.
#pragma once

#include <memory>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The rows count against DuckDB's memory limit, and spill to disk beyond it. Throws DuckDB's
/// exceptions. Not thread-safe.
class RowSorter {
  public:
    /// `keys` are positions in `types`. The order is ascending, with NULLs last. Requires an active
    /// transaction.
    RowSorter(duckdb::ClientContext& context, const duckdb::vector<duckdb::LogicalType>& types,
              const std::vector<duckdb::idx_t>& keys);
    ~RowSorter();

    void add(duckdb::DataChunk& rows);
    /// Returns the next rows, valid until the next call, or an empty chunk at the end. No row may
    /// be added after the first call.
    duckdb::DataChunk& next();

  private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dlog::duck
