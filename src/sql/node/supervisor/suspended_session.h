/// An idle session whose engine may have exited (docs/decisions/0084-suspended-sessions.md).
#pragma once

#include <optional>
#include <utility>

#include "base/buffer.h"
#include "contract/node.h"
#include "port/sync.h"
#include "supervisor/privileges.h"
#include "wire/error.h"

namespace dlog::supervisor {

/// Belongs to its core, whose `SharedServices::suspended` lists it.
struct SuspendedSession {
    contract::SessionInfo info;
    Privileges privileges;
    Buffer state;
    port::Notifier* watcher = nullptr;
    /// Why the session has ended.
    std::optional<wire::Error> loss = {};

    void end(wire::Error reason) {
        if (!loss) loss = std::move(reason);
        if (watcher != nullptr) watcher->notify_all();
    }
};

}  // namespace dlog::supervisor
