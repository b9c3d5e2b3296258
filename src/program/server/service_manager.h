/// Tells systemd how far the node is, by the protocol of sd_notify(3).
#pragma once

#include <string_view>

namespace dlog::server {

/// Sends lines such as "READY=1" to the socket that NOTIFY_SOCKET names. Does nothing without that
/// variable, and never waits.
void notify_service_manager(std::string_view lines);

}  // namespace dlog::server
