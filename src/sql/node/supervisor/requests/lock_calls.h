/// Handles one SQL engine session's requests for row and table locks (contract/locks.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "contract/error.h"
#include "contract/node.h"
#include "lockmanager/transaction.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/engine_link.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/frame.h"

namespace dlog::supervisor {

/// Every request is authorized as the session's user, whatever the engine claims. Belongs to its
/// core. Await `close` and `release_locks` before destroying it.
class LockCalls {
  public:
    /// `link` and `log` must outlive this object.
    LockCalls(EngineLink& link, NodeLog& log, std::int32_t process)
        : link_(link), log_(log), process_(process) {}
    LockCalls(const LockCalls&) = delete;
    LockCalls& operator=(const LockCalls&) = delete;

    [[nodiscard]] static bool takes(const ipc::ToNode& request);
    /// Handles a request that `takes` accepts, asynchronously.
    void handle(FromEngine request);

    [[nodiscard]] bool holds_locks() const { return !transactions_.empty(); }
    /// Returns true while a request is in progress. An interrupt ends it within a few seconds.
    [[nodiscard]] bool is_busy() const { return calls_.held() > 0; }
    /// Returns the check for the session's next commit, or null if it needs none.
    [[nodiscard]] LockCheck take_check();
    /// Makes waiting requests notice an interrupt.
    void wake();
    /// Adds the session's table locks and its wait.
    void describe(contract::SessionInfo& session) const;

    /// Rejects new requests and waits for pending ones. The session's statement must already have
    /// been interrupted.
    [[nodiscard]] port::Task<void> close();
    /// Call it after `close`, once all of the session's writes have finished.
    [[nodiscard]] port::Task<void> release_locks();

  private:
    struct Open {
        Open(lockmanager::LockManager& manager, lockmanager::Requester requester)
            : locks(manager, std::move(requester)) {}
        lockmanager::Transaction locks;
        bool is_busy = false;
    };
    using Response = contract::Result<ipc::ToEngine>;

    static port::Task<contract::Result<void>> confirm_locks(std::shared_ptr<Open> open);
    static port::Task<void> serve_request(LockCalls* self, FromEngine request);
    [[nodiscard]] port::Task<Response> acquire(const ipc::AcquireLocks* request);
    [[nodiscard]] port::Task<Response> confirm(ipc::ConfirmLocks request);
    [[nodiscard]] port::Task<Response> undo(ipc::UndoLocks request);
    /// Validates and authorizes the request.
    [[nodiscard]] contract::Result<lockmanager::LockCall> check(
        const ipc::AcquireLocks& request) const;

    EngineLink& link_;
    NodeLog& log_;
    const std::int32_t process_;
    std::map<std::int64_t, std::shared_ptr<Open>> transactions_;
    LockCheck next_check_;
    port::Gate calls_;
};

}  // namespace dlog::supervisor
