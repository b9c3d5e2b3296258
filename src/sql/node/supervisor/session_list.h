/// Lists and signals the sessions of all engines on a node, on behalf of one session.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "contract/error.h"
#include "contract/node.h"
#include "node/core.h"
#include "port/task.h"
#include "supervisor/privileges.h"

namespace dlog::supervisor {

class SharedServices;

/// Queries the engines for the activity of the sessions that `viewer` may see
/// (`Privileges::oversees`). Other sessions are marked hidden.
[[nodiscard]] port::Task<std::vector<contract::SessionInfo>> list_sessions(
    SharedServices* services, node::Core* home, const Privileges* viewer);

struct Signal {
    std::int32_t process = 0;
    /// If set, the session is terminated with this error. Otherwise its statement is cancelled.
    std::optional<contract::Error> end = {};
};

/// Cancels a session's statement or terminates the session. Returns false if the node has no such
/// session. `sender` is null for the node itself. Fails unless `Privileges::oversees` allows it.
[[nodiscard]] port::Task<contract::Result<bool>> signal_session(SharedServices* services,
                                                                node::Core* home,
                                                                const Privileges* sender,
                                                                Signal signal);

}  // namespace dlog::supervisor
