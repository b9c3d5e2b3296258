/// The advisory locks of all sessions on a node, across all engines.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "contract/error.h"
#include "contract/node.h"
#include "lockmanager/deadlock_detector.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/locks/lock_table.h"
#include "supervisor/locks/lock_votes.h"
#include "wire/ipc/messages/claims.h"

namespace dlog::supervisor {

struct LockRequest {
    std::int32_t process = 0;
    std::string user;
    contract::Lock lock;
    bool is_for_transaction = false;
    Duration wait;
    std::shared_ptr<const std::atomic<bool>> is_interrupted;
};

/// Belongs to the first core. Each session makes one call at a time. No background work runs while
/// no locks are held.
class AdvisoryLocks {
  public:
    /// Terminates the session with this process id after it has lost a lock.
    using EndSession = std::function<port::Task<void>(std::int32_t process)>;

    /// `access` must outlive this object.
    AdvisoryLocks(node::Core& core, const InternalAccess& access, EndSession end_session);
    AdvisoryLocks(const AdvisoryLocks&) = delete;
    AdvisoryLocks& operator=(const AdvisoryLocks&) = delete;

    /// Returns false on timeout.
    [[nodiscard]] port::Task<contract::Result<bool>> take(LockRequest request);
    /// Both return after the other nodes have been notified. See `LockTable` for their semantics.
    [[nodiscard]] port::Task<bool> release(std::int32_t process, contract::Lock lock,
                                           bool is_for_transaction);
    [[nodiscard]] port::Task<void> release_all(std::int32_t process, bool is_for_transaction);

    [[nodiscard]] const LockTable& table() const { return table_; }
    /// Handles the RPC in which another node requests or renews its advisory locks. Returns nullopt
    /// to reject the RPC.
    [[nodiscard]] std::optional<Buffer> answer(const ipc::LockClaims& call);
    /// Waits for background work to finish. All sessions must be closed.
    [[nodiscard]] port::Task<void> stop();

  private:
    [[nodiscard]] std::vector<NodeId> other_nodes() const;
    [[nodiscard]] lockmanager::DeadlockDetector& deadlocks() const;
    /// Adds the locks of waiting sessions, for the search for deadlocks across nodes and row locks.
    void add_to(lockmanager::WaitReport& report) const;
    /// Waits until the lock appears free on this node. Returns false at the deadline.
    [[nodiscard]] port::Task<contract::Result<bool>> await_turn(const LockRequest* request,
                                                                Instant deadline);
    /// Waits until the other nodes have voted on this node's locks, in a round of RPCs that starts
    /// after this call.
    [[nodiscard]] port::Task<void> await_round();
    [[nodiscard]] port::Task<void> run_rounds();
    [[nodiscard]] port::Task<void> run_round();
    [[nodiscard]] port::Task<void> ask_vote(NodeId node, Buffer call, port::Gate::Hold hold);

    node::Core& core_;
    const InternalAccess& access_;
    const EndSession end_session_;
    LockTable table_;
    port::Notifier freed_;

    LockVotes votes_;
    const std::int64_t run_;
    std::int64_t rounds_wanted_ = 0;
    std::int64_t rounds_begun_ = 0;
    std::int64_t rounds_ended_ = 0;
    port::Notifier rounds_changed_;
    std::vector<Vote> round_votes_;
    port::Gate asking_;
    port::Gate running_;
};

}  // namespace dlog::supervisor
