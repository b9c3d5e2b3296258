/// The topic of WireGuard gateways and peers (docs/formats/tunnel.md).
#pragma once

#include <string_view>

namespace dlog::access {

/// A record in this topic lets a key authenticate as any user. Every operation on it therefore
/// needs the privilege that sets passwords, Alter on the cluster, and topic ACLs do not apply.
inline constexpr std::string_view kTunnelTopicName = "_dlog_tunnel";

}  // namespace dlog::access
