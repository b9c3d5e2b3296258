/// Searches of one index that run while a statement is planned, and return rows in place of a scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <vector>

#include "search/scan_use.h"
#include "search/table_reader.h"

namespace dlog::duck {

using FoundRows = duckdb::unique_ptr<duckdb::ColumnDataCollection>;

/// A record that may be among the best rows.
struct RankedHit {
    double loss = 0;  ///< Lower is better.
    const Piece* cut = nullptr;
    std::int64_t offset = 0;

    auto operator<=>(const RankedHit&) const = default;
};

struct SearchRanking {
    /// Returns the `count` best records of a span that has a segment, or all if it has fewer.
    std::function<std::vector<RankedHit>(const IndexedSpan& span, std::size_t count)> best;
    /// Requesting fewer hits than this saves no work.
    std::size_t count_min = 0;
    /// Whether a row that is never a hit fails the filters.
    bool is_complete = false;
    /// Rows that are never hits have at least this loss.
    double loss_of_others = std::numeric_limits<double>::infinity();
};

/// Call at most one of the `find` functions. Each returns a superset of the rows that the plan
/// needs, with the scan's columns, or null if the plan should scan instead.
class IndexSearch {
  public:
    /// `use` must outlive the search.
    IndexSearch(duckdb::ClientContext& context, duckdb::LogicalGet& scan, const ScanUse& use,
                const SearchIndex& index);

    /// False if the segments cover so little that a regular scan is faster.
    [[nodiscard]] bool is_useful() const;
    /// Estimates from a sample whether there are filters that only a few hundred of the indexed
    /// rows pass. Requires a limit and an order.
    [[nodiscard]] bool filters_leave_few();

    /// Returns exactly the rows whose indexed column matches.
    [[nodiscard]] FoundRows find_matching(const fulltext::Query& query);
    /// Requires a limit, and an order that agrees with the ranking.
    [[nodiscard]] FoundRows find_best(const SearchRanking& ranking);
    /// Requires a log, a limit, a filter on `query`, and descending order of offset or timestamp.
    [[nodiscard]] FoundRows find_newest(const fulltext::Query& query,
                                        const contract::TopicPtr& topic, bool is_by_timestamp);

  private:
    /// Removes the rows that fail a filter, and evaluates the sort key of the others into `keys_`.
    /// If that throws, it sets `has_failed_`, so that a scan decides whether the statement fails.
    void filter(duckdb::DataChunk& rows);
    /// Keeps the rows for which `is_wanted(row)` is true, or all if it is empty.
    void add(duckdb::DataChunk& rows, const std::function<bool(duckdb::idx_t)>& is_wanted = {});
    /// Returns how many of the sample's records from `first` to `end` are rows that pass.
    std::size_t count_passing(std::size_t first, std::size_t end);
    /// Returns the `count` best hits of all segments, in order.
    std::vector<RankedHit> best_hits(const SearchRanking& ranking, std::size_t count) const;
    /// Adds the rows outside the segments whose sort key is no worse than `worst`.
    void add_unindexed(double worst);
    /// The sort key of a filtered row, negated for descending order. NULL and NaN are infinite.
    double loss_at(duckdb::idx_t row) const;
    /// Reads the rows in `offsets` that pass the filters, but only from the last `hits_max` hits
    /// on. Returns the offset at which it began.
    std::int64_t read_matches(const IndexedSpan& span, columnar::OffsetSpan offsets,
                              const fulltext::Query& query, std::size_t hits_max,
                              const TableReader::Use& use);

    duckdb::ClientContext& context_;
    const ScanUse& use_;
    /// Rows have the scan's columns, then their offset.
    std::unique_ptr<TableReader> reader_;
    std::vector<IndexedSpan> spans_;
    std::size_t indexed_count_ = 0;
    std::size_t unindexed_count_ = 0;
    duckdb::idx_t indexed_place_ = 0;

    std::vector<BoundPtr> expressions_;
    std::vector<std::unique_ptr<duckdb::ExpressionExecutor>> filters_;
    std::unique_ptr<duckdb::ExpressionExecutor> key_;
    duckdb::DataChunk keys_;
    bool has_failed_ = false;
    FoundRows found_;
};

}  // namespace dlog::duck
