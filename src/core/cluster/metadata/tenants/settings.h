/// The settings of a tenant: its limits, and the topic settings that it may use
/// (docs/guides/cluster/tenants.md).
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

class State;

/// The settings that have a default. Any other is `topic.min.NAME` or `topic.max.NAME`.
[[nodiscard]] std::span<const ConfigDefinition> tenant_config_table();

/// Returns an error message if the setting is unknown, or its value is invalid.
[[nodiscard]] std::expected<void, std::string> check_tenant_config(std::string_view name,
                                                                   std::string_view value);

/// Returns a numeric setting of `tenant_config_table`, or INT64_MAX if it is unlimited. A tenant
/// that does not exist has the defaults.
[[nodiscard]] std::int64_t tenant_limit(const State& state, std::string_view tenant,
                                        std::string_view name);

/// Returns the error message for a request that exceeds this limit. It contains `kTenantLimitText`.
[[nodiscard]] std::string tenant_limit_error(const State& state, std::string_view tenant,
                                             std::string_view name);
inline constexpr std::string_view kTenantLimitText = "would exceed its limit ";

/// Returns the name of the tenant's setting that forbids this topic setting, or an empty string.
[[nodiscard]] std::string find_violated_bound(const State& state, std::string_view tenant,
                                              const std::string& name, std::string_view value);

}  // namespace dlog::metadata
