/// Derives from a plan the offset ranges that a statement must read from a topic.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "tables/table.h"
#include "tables/time_travel.h"

namespace dlog::duck {

/// A range that includes both ends.
struct Bounds {
    std::int64_t from = std::numeric_limits<std::int64_t>::min();
    std::int64_t to = std::numeric_limits<std::int64_t>::max();

    [[nodiscard]] bool has(std::int64_t value) const { return from <= value && value <= to; }
    [[nodiscard]] bool has_all() const { return *this == Bounds(); }
    bool operator==(const Bounds&) const = default;
};

/// Describes a scan that needs only the first or last records of the partitions.
struct Ends {
    /// Whether the first record of each partition is needed.
    bool first = false;
    /// How many records with the greatest values of `by` are needed.
    std::size_t last = 0;
    Source by = Source::kOffset;
    bool operator==(const Ends&) const = default;
};

/// The order in which a plan needs the rows of a scan. It matters only for clustered column files.
enum class ScanOrder : std::uint8_t {
    kLog,
    kFirstRows,  ///< log order, and a small LIMIT ends the scan
    kAny,
};

/// The name of a topic's scan in plans.
constexpr const char* kScanName = "dlog_scan";

/// The bind data of a topic scan.
struct ScanData : duckdb::TableFunctionData {
    explicit ScanData(LogTable& from) : table(from) {}

    LogTable& table;
    Bounds partitions;
    Bounds offsets;
    Bounds timestamps;  ///< in microseconds
    std::optional<PointInTime> at;
    std::optional<Ends> ends;
    ScanOrder order = ScanOrder::kLog;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<ScanData>(*this);
    }
    /// Whether both scans return the same rows.
    bool Equals(const duckdb::FunctionData& other) const override;
};

/// Registers the scan function, so that DuckDB can copy plans that use it.
void add_scan_function(duckdb::DatabaseInstance& database);

/// An offset range of one partition.
struct Piece {
    std::int32_t partition = 0;
    contract::OffsetRange range;
};

/// The parts of each record that a scan needs.
enum class Needs : std::uint8_t {
    kOffsets,  ///< offsets only: the log is read only if the range may have gaps
    kFrames,   ///< records whose values may stay in the registry's wire format
    kRecords,
    kHeaders,  ///< records including their headers
};
/// Whether the offset range alone provides all that the scan needs, so that no record is read.
bool needs_no_records(const ScanData& data, const Piece& piece, Needs needs);
std::unique_ptr<contract::Cursor> open_piece(contract::Log& log, const ScanData& data,
                                             const Piece& piece, Needs needs);

/// Converts milliseconds to microseconds. Clients may set any timestamp, so one outside DuckDB's
/// range becomes infinite.
std::int64_t microseconds(std::int64_t timestamp_ms);
/// Converts microseconds to milliseconds, rounding down.
std::int64_t milliseconds_before(std::int64_t microseconds);
/// The current time in milliseconds since 1970, like a record timestamp.
std::int64_t now_ms();

/// Returns the offset range of each partition that may have rows for the plan, in partition order.
std::vector<Piece> partitions_to_read(duckdb::ClientContext& context, const ScanData& data);
/// Like `partitions_to_read`, but narrowed to the first or last records if `data.ends` is set.
std::vector<Piece> ranges_to_read(duckdb::ClientContext& context, const ScanData& data);

/// Moves comparisons of partition, offset and timestamp with constants from `filters` into the
/// scan's bounds, which the scan enforces exactly. DuckDB may call it several times for one scan.
void take_bounds(duckdb::ClientContext& context, duckdb::LogicalGet& get,
                 duckdb::FunctionData* data,
                 duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& filters);

/// Registers the optimizer pass that limits scans to the first or last records where that suffices.
void register_shortcuts(duckdb::DBConfig& config);

}  // namespace dlog::duck
