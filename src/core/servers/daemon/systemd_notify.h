/// Reports the node's state to systemd with the sd_notify(3) protocol.
#pragma once

#include <string_view>

namespace dlog::daemon {

/// Sends lines such as "READY=1" to the socket named by NOTIFY_SOCKET. Does nothing if that
/// variable is unset, and never blocks.
void notify_service_manager(std::string_view lines);

}  // namespace dlog::daemon
