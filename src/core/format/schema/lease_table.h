/// The definition of a lease table (docs/guides/models/counters-ids-and-locks.md).
#pragma once

#include <string_view>

namespace dlog::schema {

inline constexpr std::string_view kLeaseTableSetting = "lease.table";
inline constexpr std::string_view kLeaseColumns =
    "name VARCHAR PRIMARY KEY, holder VARCHAR, value VARCHAR, token BIGINT, ttl_ms INTEGER";

}  // namespace dlog::schema
