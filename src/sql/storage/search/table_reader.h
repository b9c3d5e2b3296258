/// Reads a table's rows by the offsets of their records, as of a statement's snapshot.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "iceberg/columnar/offset_span.h"
#include "search/searchstore/segments.h"
#include "search/text_functions.h"
#include "tables/record_columns.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

/// Column ids as in `LogicalGet::GetColumnIds`.
using ScanColumns = std::vector<duckdb::column_t>;

/// Consecutive offsets of a partition, and the segment that indexes them.
struct IndexedSpan {
    /// Points into the list that `split_by_segments` was given.
    const Piece* cut = nullptr;
    columnar::OffsetSpan offsets;
    /// Null if the rows must be scanned.
    std::shared_ptr<const Segment> segment;
};

/// Divides the cuts into spans, in log order. Without an index, each cut is one span.
[[nodiscard]] std::vector<IndexedSpan> split_by_segments(duckdb::ClientContext& context,
                                                         const LogTable& table,
                                                         const SearchIndex* index,
                                                         std::span<const Piece> cuts);
/// Returns the ascending offsets of the records in the span that match. Requires a segment.
[[nodiscard]] std::vector<std::int64_t> find_matches(const IndexedSpan& span,
                                                     const fulltext::Query& query);
/// Removes the rows whose `column` does not match.
void keep_matches(duckdb::DataChunk& rows, duckdb::idx_t column, const fulltext::Query& query);

/// Decodes records of a log within the timestamp bounds of `scan`, which must outlive the reader.
class LogReader {
  public:
    LogReader(duckdb::ClientContext& context, const ScanData& scan, const ScanColumns& columns);

    void open(const Piece& cut, columnar::OffsetSpan offsets);
    /// `offsets` must ascend, and each must hold a record that the cut shows.
    void open(const Piece& cut, std::vector<std::int64_t> offsets);
    /// Returns the next rows, which are valid until the next call, or null at the end.
    duckdb::DataChunk* read();
    [[nodiscard]] duckdb::vector<duckdb::LogicalType> types() const { return rows_.GetTypes(); }

  private:
    duckdb::ClientContext& context_;
    const ScanData& scan_;
    contract::Log& log_;
    const std::vector<Source> sources_;
    RecordColumns records_;
    duckdb::DataChunk rows_;
};

/// Reads the rows of a log or a keyed table on one thread. Rows have the requested columns, and
/// come in any order. Its functions may throw.
class TableReader {
  public:
    /// May remove rows from the chunk, which is valid only during the call.
    using Use = std::function<void(duckdb::DataChunk& rows)>;

    /// `get` scans a log or a keyed table. The reader may omit rows that fail one of `filters`.
    static std::unique_ptr<TableReader> open(
        duckdb::ClientContext& context, duckdb::LogicalGet& get, const ScanColumns& columns,
        duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> filters = {});
    virtual ~TableReader() = default;

    /// The offsets of each partition that may have rows.
    [[nodiscard]] std::span<const Piece> cuts() const { return cuts_; }
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const { return types_; }

    /// Both functions skip records that are superseded, and rows in the transaction's write set.
    virtual void scan(const Piece& cut, columnar::OffsetSpan offsets, const Use& use) = 0;
    /// `offsets` must ascend.
    virtual void fetch(const Piece& cut, std::vector<std::int64_t> offsets, const Use& use) = 0;

    /// Whether the transaction has changed rows of a keyed table.
    [[nodiscard]] virtual bool has_changes() const { return false; }
    /// Reads the rows that the transaction has written to a keyed table.
    virtual void read_changes(const Use& /*use*/) {}
    /// Returns a test of whether a record in the span is a row, ignoring the write set. It is empty
    /// if all records are. It may cost a scan of the table's keys.
    [[nodiscard]] virtual std::function<bool(std::int64_t)> current_test(
        const IndexedSpan& /*span*/) {
        return nullptr;
    }

  protected:
    std::vector<Piece> cuts_;
    duckdb::vector<duckdb::LogicalType> types_;
};

/// Returns null unless `get` scans a log or a keyed table.
[[nodiscard]] LogTable* scanned_table(const duckdb::LogicalGet& get);

}  // namespace dlog::duck
