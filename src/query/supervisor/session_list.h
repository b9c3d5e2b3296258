/// The sessions of all engines of a node, as one of them may see and end them.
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

/// Asks the engines what the sessions do that `viewer` oversees (`Rights::oversees`). The others
/// are hidden.
[[nodiscard]] port::Task<std::vector<contract::SessionInfo>> list_sessions(SharedServices* services,
                                                                         node::Core* home,
                                                                         const Rights* viewer);

struct Signal {
    std::int32_t process = 0;
    /// The session ends with this error. Without one, only its statement does.
    std::optional<contract::Error> end = {};
};

/// Returns false if the node has no such session. `sender` is null for the node itself. The error:
/// the sender does not oversee the session.
[[nodiscard]] port::Task<contract::Result<bool>> signal_session(SharedServices* services,
                                                              node::Core* home,
                                                              const Rights* sender, Signal signal);

}  // namespace dlog::supervisor
