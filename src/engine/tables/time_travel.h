/// Sessions that look at the past: their setting `as_of` stands for an AT behind every table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "duck/duckdb.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

void add_as_of_setting(duckdb::DBConfig& config);

/// The time as of which the session reads. Returns nothing if it reads the present.
std::optional<PointInTime> as_of(duckdb::ClientContext& context);

/// Throws 72000 (snapshot_too_old): the table's rows are known from `earliest_ms` on.
[[noreturn]] void refuse_too_early(const std::string& table, std::int64_t earliest_ms,
                                   const std::string& hint);

}  // namespace dlog::duck
