/// Time travel: the point in history at which a statement reads its tables.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// A time travel point, from an AT (...) clause.
struct PointInTime {
    bool is_offset = false;  ///< if false, `value` is in microseconds since 1970
    std::int64_t value = 0;
    /// One offset per partition, used instead of `value` if VERSION is a list.
    std::vector<std::int64_t> offsets = {};

    /// Requires `is_offset`. Throws SQLSTATE 22023 if the list's length is not the partition count.
    [[nodiscard]] std::int64_t offset_in(const contract::Topic& topic,
                                         std::int32_t partition) const;
    bool operator==(const PointInTime&) const = default;
};

PointInTime point_of(duckdb::ClientContext& context, const duckdb::BoundAtClause& at);

/// Registers the session setting `as_of`, which acts like an AT clause on every table.
void add_as_of_setting(duckdb::DBConfig& config);

/// Returns the session's time travel point, or nothing if the session reads current data.
std::optional<PointInTime> as_of(duckdb::ClientContext& context);

/// Throws SQLSTATE 72000 (snapshot_too_old). The table's history starts at `earliest_ms`.
[[noreturn]] void reject_too_early(const std::string& table, std::int64_t earliest_ms,
                                   const std::string& hint);

}  // namespace dlog::duck
