/// Parallel scans of the visible rows in one part of a row store.
#pragma once

#include <memory>

#include "duck/duckdb.h"
#include "rowstore/store_part.h"

namespace dlog::duck {

/// The columns and filters of a plan's scan.
struct PartScanRequest {
    /// Positions in `KeyedRows::types`.
    duckdb::vector<duckdb::ColumnIndex> columns;
    /// Keyed by position in `columns`; null if there are none. They are also applied to rows that
    /// are not visible, so they must not be able to fail.
    duckdb::optional_ptr<duckdb::TableFilterSet> filters;
};

/// Hands out the row groups of `base` or `hist`, or the pieces of a tail, to the readers of several
/// threads. Its functions may throw.
class PartScan {
  public:
    class Reader {
      public:
        virtual ~Reader() = default;
        /// Returns null at the end. Otherwise the chunk is not empty, begins with the requested
        /// columns, and is valid until the next call.
        virtual duckdb::DataChunk* next() = 0;
        /// The number of the row group or piece that the last chunk is from.
        [[nodiscard]] virtual duckdb::idx_t batch() const = 0;
    };

    /// The arguments must outlive the scan, and the scan its readers.
    static std::unique_ptr<PartScan> of(duckdb::ClientContext& context, StorePart& part,
                                        const PartScanRequest& request);
    virtual ~PartScan() = default;

    /// Thread-safe.
    virtual std::unique_ptr<Reader> read() = 0;
    /// The number of keys so far that were looked up in a tail, which positions would have saved.
    [[nodiscard]] virtual std::size_t checked_key_count() const { return 0; }
};

}  // namespace dlog::duck
