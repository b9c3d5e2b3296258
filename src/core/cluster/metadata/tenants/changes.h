/// Creates, alters and deletes tenants. Kafka has no tenants, so clients alter them as the config
/// resource `ConfigResource::kTenant`.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/alter_configs.h"

namespace dlog::metadata {

/// This setting is not stored. Without it, a request alters an existing tenant. Its values are:
/// - `create`, which fails if anything exists in the namespace;
/// - `adopt`, which gives what exists to the tenant, and can be repeated;
/// - `copy`, which adopts the namespace only if a mirror or a restore has made all its topics;
/// - `delete`, which removes everything in the namespace at once, unless a topic is protected.
inline constexpr std::string_view kTenantActionSetting = "action";

/// Appends the records of the change, or nothing if it is rejected.
[[nodiscard]] std::expected<void, Rejection> alter_tenant(const State& state,
                                                          const AlteredResource& resource,
                                                          std::vector<Record>& records);

[[nodiscard]] TenantRecord tenant_record(std::string tenant, const ConfigMap& settings);

/// Rejects a tenant's change of a copy's settings, because its limits do not bind copies.
[[nodiscard]] std::expected<void, Rejection> check_may_change_copy(const Author& author,
                                                                   const ConfigMap& present,
                                                                   const ConfigMap& next);

}  // namespace dlog::metadata
