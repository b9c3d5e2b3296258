/// Connects the backup process to every node. The owner socket is not enough: its clients reach
/// other nodes through their listeners, and need credentials there.
#pragma once

#include <expected>
#include <string>

#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::backuprunner {

/// Serves `kafka::relay_to_node` on the Unix socket `address` ("unix:PATH") until the core stops.
/// Only the node's user can open the socket. The error is a message for the operator.
[[nodiscard]] port::Task<std::expected<void, std::string>> open_relay(node::Core* core,
                                                                      std::string address);

}  // namespace dlog::backuprunner
