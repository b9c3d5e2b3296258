/// Collects the rows that a statement writes, for the constraint checks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/written_rows.h"

namespace dlog::duck {

/// Collects the rows of one write action, chunk by chunk.
class RowCollector {
  public:
    /// Throws if the table has constraints that the current statement cannot check.
    RowCollector(duckdb::ClientContext& context, LogTable& table);

    /// False if the table has no constraints to check. The collector then ignores all rows.
    [[nodiscard]] bool is_wanted() const { return written_.constraints != nullptr; }
    /// Looks up the rows that are about to change, by record key. A row without a key counts as all
    /// NULL.
    void add_before(const std::vector<std::optional<std::string>>& keys);
    void add_after(duckdb::DataChunk& rows);
    void finish();

  private:
    duckdb::ClientContext& context_;
    LogTable& table_;
    WrittenRows written_;
};

}  // namespace dlog::duck
