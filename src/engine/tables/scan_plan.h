/// Which records a statement reads of a topic: what the plan says, as ranges of offsets.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include "duck/duckdb.h"
#include "tables/table.h"
#include "contract/log.h"

namespace dlog::duck {

/// Both ends are in it.
struct Bounds {
    std::int64_t from = std::numeric_limits<std::int64_t>::min();
    std::int64_t to = std::numeric_limits<std::int64_t>::max();

    [[nodiscard]] bool has(std::int64_t value) const { return from <= value && value <= to; }
    [[nodiscard]] bool has_all() const { return *this == Bounds(); }
    bool operator==(const Bounds&) const = default;
};

/// AT (...): the topic as it was.
struct PointInTime {
    bool is_offset = false;  ///< else microseconds since 1970
    std::int64_t value = 0;
    /// In place of `value`, if VERSION is a list: an offset for each partition.
    std::vector<std::int64_t> offsets = {};

    /// Needs `is_offset`. Throws 22023 if the list does not fit the topic.
    [[nodiscard]] std::int64_t offset_in(const contract::Topic& topic, std::int32_t partition) const;
    bool operator==(const PointInTime&) const = default;
};

PointInTime point_of(duckdb::ClientContext& context, const duckdb::BoundAtClause& at);

/// Set if the statement needs only some records at the ends of partitions.
struct Ends {
    /// The first record of each partition.
    bool first = false;
    /// The number of records with the greatest `by`.
    std::size_t last = 0;
    Source by = Source::kOffset;
    bool operator==(const Ends&) const = default;
};

/// The name of a topic's scan in plans.
constexpr const char* kScanName = "dlog_scan";

/// DuckDB's data in a plan for one table that is read.
struct ScanData : duckdb::TableFunctionData {
    explicit ScanData(LogTable& from) : table(from) {}

    LogTable& table;
    Bounds partitions;
    Bounds offsets;
    Bounds timestamps;  ///< in microseconds
    std::optional<PointInTime> at;
    std::optional<Ends> ends;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<ScanData>(*this);
    }
    /// Whether both give the same rows.
    bool Equals(const duckdb::FunctionData& other) const override;
};

/// Lets DuckDB copy plans with scans.
void add_scan_function(duckdb::DatabaseInstance& database);

/// A range of one partition.
struct Piece {
    std::int32_t partition = 0;
    contract::OffsetRange range;
};

/// The parts of a record that a reader looks at.
enum class Needs : std::uint8_t {
    kOffsets,  ///< nothing else: read only where the log does not know which offsets have a record
    kRecords,
    kHeaders,  ///< the records too
};
/// Whether the range itself says all that the reader needs, so that nothing is read.
bool is_known_unread(const ScanData& data, const Piece& piece, Needs needs);
std::unique_ptr<contract::Cursor> open_piece(contract::Log& log, const ScanData& data,
                                           const Piece& piece, Needs needs);

/// Clients may give a record any timestamp: one that DuckDB cannot show is infinite.
std::int64_t microseconds(std::int64_t timestamp_ms);
/// The last whole one that is not after the time.
std::int64_t milliseconds_before(std::int64_t microseconds);
/// The present time, as the timestamps of records count it.
std::int64_t now_ms();

/// The whole range of each partition that may have rows for the plan, in order.
std::vector<Piece> partitions_to_read(duckdb::ClientContext& context, const ScanData& data);
/// Like `partitions_to_read`, but only the ends where that is enough.
std::vector<Piece> ranges_to_read(duckdb::ClientContext& context, const ScanData& data);

/// Takes comparisons of partition, offset and time with constants out of `filters`: the scan keeps
/// to them exactly. DuckDB may call it several times for one scan.
void take_bounds(duckdb::ClientContext& context, duckdb::LogicalGet& get,
                 duckdb::FunctionData* data,
                 duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& filters);

/// Lets plans read only the ends of partitions where that is enough.
void register_shortcuts(duckdb::DBConfig& config);

}  // namespace dlog::duck
