/// Time travel: the point in history at which a statement reads its tables.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::contract {
class TransactionSnapshot;
}

namespace dlog::duck {

/// A time travel point, from an AT (...) clause.
struct PointInTime {
    bool is_offset = false;  ///< if false, `value` is in microseconds since 1970
    std::int64_t value = 0;
    /// One offset per partition, used instead of `value` if VERSION is a list.
    std::vector<std::int64_t> offsets = {};
    /// With `offsets`: a partition, first offset and producer for each transaction to exclude. Live
    /// queries use it to read the cuts of their previous refresh.
    std::vector<std::int64_t> excluded = {};

    /// Requires `is_offset`. Throws SQLSTATE 22023 if the list's length is not the partition count.
    [[nodiscard]] std::int64_t offset_in(const contract::Topic& topic,
                                         std::int32_t partition) const;
    /// Adds the partition's `excluded` transactions to the cut.
    void exclude_from(contract::OffsetRange& cut, std::int32_t partition) const;
    bool operator==(const PointInTime&) const = default;
};

PointInTime point_of(duckdb::ClientContext& context, const duckdb::BoundAtClause& at);
/// These return the point of a topic's cuts, and the value of AT (VERSION => ...) for it.
PointInTime point_of(std::span<const contract::OffsetRange> cuts);
duckdb::Value version_value(std::span<const contract::OffsetRange> cuts);

/// Registers the session settings `as_of`, which acts like an AT clause on every table, and
/// `time_travel_by`.
void add_time_travel_settings(duckdb::DBConfig& config);

/// Returns the session's time travel point, or nothing if the session reads current data.
std::optional<PointInTime> as_of(duckdb::ClientContext& context);

/// Returns the last commit timestamp that the time `at` includes, in nanoseconds.
std::int64_t commit_time_of(const PointInTime& at);
/// Whether the session compares a time with the records' timestamps instead of their commit times.
bool travels_by_record_time(duckdb::ClientContext& context);
/// Returns the cuts at the time `at`. If the table has no commit times, it warns the client and
/// returns nothing. `existed` says whether the table had its name at that time.
std::optional<std::vector<contract::OffsetRange>> cut_by_commit_time(
    duckdb::ClientContext& context, contract::Log& log, contract::TransactionSnapshot& snapshot,
    const contract::TopicPtr& topic, const PointInTime& at, bool existed);

/// Throws SQLSTATE 72000 (snapshot_too_old). The table's history starts at `earliest_ms`.
[[noreturn]] void reject_too_early(const std::string& table, std::int64_t earliest_ms,
                                   const std::string& hint);

}  // namespace dlog::duck
