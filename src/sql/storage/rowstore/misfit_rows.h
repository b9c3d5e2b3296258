/// Finds the rows of a keyed table that have an `_error`, of which `MisfitCounts` warns the reader.
/// A table has such rows if validation is or was off, or if a generated column has failed.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"
#include "tables/misfit_counts.h"

namespace dlog::duck {

/// Counts them among the rows of one lookup. Not thread-safe.
class MisfitRows {
  public:
    /// `topic` must outlive it.
    MisfitRows(duckdb::ClientContext& context, const contract::Topic& topic)
        : context_(context), topic_(topic) {}

    /// Call it before each read, with the reader's columns. Appends `error` to them, unless the
    /// reader needs no warning.
    void watch(const StoreState& view, std::vector<duckdb::idx_t>& columns);
    /// `rows` is flat, and has these columns.
    void note(const duckdb::DataChunk& rows, duckdb::idx_t row);

  private:
    duckdb::ClientContext& context_;
    const contract::Topic& topic_;
    std::optional<std::size_t> error_place_;
    MisfitCounter count_;
};

/// Counts all of them, for a scan of `columns`, whose filters would hide them. It reads only the
/// parts that have any. May throw.
void count_misfit_rows(duckdb::ClientContext& context, const contract::Topic& topic,
                       std::span<const StoreAt> stores, std::span<const duckdb::idx_t> columns);

}  // namespace dlog::duck
