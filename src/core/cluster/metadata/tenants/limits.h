/// Enforces the limits of tenants on the metadata. The check looks at the records of a change and
/// not at its request, so that it covers all kinds of requests.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "metadata/records.h"

namespace dlog::metadata {

class State;

/// Amounts by the name of the setting that limits them. A missing amount is zero.
using TenantCounts = std::map<std::string_view, std::int64_t>;

/// Returns the counts of `tenant`, or of all tenants if it is empty. Visits all topics.
[[nodiscard]] std::map<std::string, TenantCounts, std::less<>> count_tenants(
    const State& state, std::string_view tenant);

/// Returns an error message if the change increases an amount beyond its limit, sets a forbidden
/// topic setting, removes a tenant's database, or leaves tenants in a cluster without its own ACLs.
/// With `is_exempt`, only the last of these is checked.
[[nodiscard]] std::expected<void, std::string> check_tenant_limits(const State& state,
                                                                   std::span<const Record> change,
                                                                   bool is_exempt = false);

}  // namespace dlog::metadata
