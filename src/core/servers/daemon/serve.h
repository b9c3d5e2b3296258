/// Runs a node in this process by combining the broker, reactor, log sink and HTTP listener.
#pragma once

#include <cstdint>
#include <string>

#include "daemon/config.h"

namespace dlog::daemon {

enum class ServeOutcome : std::uint8_t {
    kStopped,    ///< The node ran and shut down cleanly.
    kBadConfig,  ///< The configuration is invalid; nothing was started.
    kFailed,     ///< The node failed to start; the log has the reason.
};

/// Returns after SIGTERM, SIGINT or SIGHUP and a clean shutdown. A second SIGTERM or SIGINT
/// terminates the process immediately with the signal's default action.
[[nodiscard]] ServeOutcome serve(const Config& config);

/// Returns the process ID of the node that holds the lock on the data directory `dir`. Returns an
/// empty string if it is unlocked, and "?" if the lock file has no ID.
[[nodiscard]] std::string pid_of_running_node(const std::string& dir);

}  // namespace dlog::daemon
