/// The advisory locks of all sessions of a node, whichever engine they are in.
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
#include "ipc/messages/claims.h"
#include "contract/error.h"
#include "contract/node.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/locks/lock_table.h"
#include "supervisor/locks/lock_votes.h"

namespace dlog::supervisor {

struct LockRequest {
    std::int32_t process = 0;
    std::string user;
    contract::Lock lock;
    bool is_for_transaction = false;
    Duration wait;
    std::shared_ptr<const std::atomic<bool>> is_interrupted;
};

/// Belongs to the first core. A session makes one call at a time. Nothing runs while no session has
/// a lock.
class AdvisoryLocks {
  public:
    /// Ends the session with this process number, which has lost a lock.
    using EndSession = std::function<port::Task<void>(std::int32_t process)>;

    /// `access` outlives it.
    AdvisoryLocks(node::Core& core, const InnerAccess& access, EndSession end_session);
    AdvisoryLocks(const AdvisoryLocks&) = delete;
    AdvisoryLocks& operator=(const AdvisoryLocks&) = delete;

    /// Returns false if the lock was not free in time.
    [[nodiscard]] port::Task<contract::Result<bool>> take(LockRequest request);
    /// These two return when the other nodes know of it. They are as in `LockTable`.
    [[nodiscard]] port::Task<bool> release(std::int32_t process, contract::Lock lock,
                                           bool is_for_transaction);
    [[nodiscard]] port::Task<void> release_all(std::int32_t process, bool is_for_transaction);

    [[nodiscard]] const LockTable& table() const { return table_; }
    /// Answers another node. Returns nothing to refuse.
    [[nodiscard]] std::optional<Buffer> answer(const ipc::LockClaims& call);
    /// Returns when nothing is under way. The sessions are gone.
    [[nodiscard]] port::Task<void> stop();

  private:
    [[nodiscard]] std::vector<NodeId> other_nodes() const;
    /// Returns when the lock is free as far as this node knows, or false at the deadline.
    [[nodiscard]] port::Task<contract::Result<bool>> await_turn(const LockRequest* request,
                                                              Instant deadline);
    /// Returns after a round that has begun after the call.
    [[nodiscard]] port::Task<void> await_round();
    [[nodiscard]] port::Task<void> run_rounds();
    [[nodiscard]] port::Task<void> run_round();
    [[nodiscard]] port::Task<void> ask_vote(NodeId node, Buffer call, port::Gate::Hold hold);

    node::Core& core_;
    const InnerAccess& access_;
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
