/// Changes a group from outside: its settings (KIP-848) and its offsets.
#pragma once

#include "client/admin/admin.h"
#include "client/admin/groups.h"

namespace dlog::client {

/// Kafka's numbers for groups, in `describe_settings` and `alter_settings`.
inline constexpr auto kGroupTarget = static_cast<ConfigTarget::Kind>(32);
inline constexpr auto kGroupOrigin = static_cast<ConfigOrigin>(8);

/// Sets the offsets of a group of any type. Fails with kUnknownMemberId if the group has members.
[[nodiscard]] port::Task<Result<void>> set_group_offsets(Cluster& cluster, std::string group,
                                                         std::vector<CommittedOffset> offsets,
                                                         Instant deadline);

}  // namespace dlog::client
