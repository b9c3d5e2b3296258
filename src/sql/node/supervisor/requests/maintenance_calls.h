/// Handles an engine's background log requests, which keep its tables and column files up to date.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/privileges.h"
#include "supervisor/requests/log_calls.h"

namespace dlog::supervisor {

class EngineLane;

/// Read-only. Requests run as one of the users who have had a session on this engine connection
/// (lane); they all have the same privileges. That user's current ACLs and quotas apply. An engine
/// that builds column files without sessions reads as the node's owner. Belongs to the lane's core.
class MaintenanceCalls {
  public:
    explicit MaintenanceCalls(EngineLane& lane) : lane_(lane) {}

    /// Called when a session starts. If the user that background reads run as has lost a privilege,
    /// the new session's user takes over.
    void offer(const Privileges& privileges);
    /// See `LogCalls::ask`.
    [[nodiscard]] bool ask(FromEngine question);
    /// Called when the process exits or the user is replaced.
    void close();

  private:
    void read_as(const Privileges& privileges);
    /// Returns an error if the request must not be forwarded.
    [[nodiscard]] std::optional<contract::Error> rejection_of(const ipc::ToNode& message);
    static port::Task<void> finish(std::unique_ptr<LogCalls> calls, port::Gate::Hold hold);

    EngineLane& lane_;
    std::unique_ptr<LogCalls> calls_;
    std::int64_t last_cursor_ = 0;
    /// Cursors with ids up to this value were opened before the user was replaced, and are no
    /// longer valid.
    std::int64_t last_lost_cursor_ = 0;
};

}  // namespace dlog::supervisor
