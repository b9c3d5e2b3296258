/// Kafka's numbers for the settings of groups (KIP-848), for `describe_settings` and
/// `alter_settings`.
#pragma once

#include "client/admin/admin.h"

namespace dlog::client {

inline constexpr auto kGroupTarget = static_cast<ConfigTarget::Kind>(32);
inline constexpr auto kGroupOrigin = static_cast<ConfigOrigin>(8);

}  // namespace dlog::client
