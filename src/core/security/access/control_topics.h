/// The topics whose records change who has access to the cluster.
#pragma once

#include <string_view>

namespace dlog::access {

/// WireGuard gateways and peers (docs/formats/tunnel.md). A record lets a key authenticate as any
/// user.
inline constexpr std::string_view kTunnelTopicName = "_dlog_tunnel";
/// A record makes a mirror delete or keep users and ACLs (docs/formats/mirror-journal.md).
inline constexpr std::string_view kMirrorInventoryPrefix = "__mirror.users.";

/// Every operation on these topics needs the privilege that sets passwords, Alter on the cluster,
/// and topic ACLs do not apply.
[[nodiscard]] constexpr bool is_access_control_topic(std::string_view name) {
    return name == kTunnelTopicName || name.starts_with(kMirrorInventoryPrefix);
}

}  // namespace dlog::access
