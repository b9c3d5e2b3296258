/// The advisory locks of all sessions on a node, across all engines.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "contract/error.h"
#include "contract/node.h"
#include "lockmanager/advisory_table.h"
#include "lockmanager/items.h"
#include "lockmanager/lock_votes.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::lockmanager {

struct AdvisoryRequest {
    Requester requester;
    contract::Lock lock;
    bool is_for_transaction = false;
    Duration wait;
};

/// Belongs to the first core. Each session makes one call at a time. No background work runs while
/// no locks are held.
class AdvisoryLocks {
  public:
    /// Terminates the session with this process id after it has lost a lock.
    using EndSession = std::function<port::Task<void>(std::int32_t process)>;

    explicit AdvisoryLocks(node::Core& core)
        : core_(core), votes_(table_, core.ports.clock.exact_now()) {}
    AdvisoryLocks(const AdvisoryLocks&) = delete;
    AdvisoryLocks& operator=(const AdvisoryLocks&) = delete;

    /// Call it before the first `take`. `end_session` must stay valid until `stop` returns.
    void on_loss(EndSession end_session) { end_session_ = std::move(end_session); }

    /// Returns false on timeout. Errors: 40P01 for the victim of a deadlock, 53200 at a limit,
    /// 57014 after an interrupt, and 57P03 if too few nodes respond in time.
    [[nodiscard]] port::Task<contract::Result<bool>> take(AdvisoryRequest request);
    /// Both return after the other nodes have been notified. See `AdvisoryTable` for their
    /// semantics.
    [[nodiscard]] port::Task<bool> release(std::int32_t process, contract::Lock lock,
                                           bool is_for_transaction);
    [[nodiscard]] port::Task<void> release_all(std::int32_t process, bool is_for_transaction);

    [[nodiscard]] const AdvisoryTable& table() const { return table_; }
    /// Handles the RPC in which another node requests or renews its advisory locks. Returns nullopt
    /// to reject the RPC.
    [[nodiscard]] std::optional<Buffer> answer(const LockClaims& call);
    /// Waits for background work to finish. All sessions must be closed.
    [[nodiscard]] port::Task<void> stop();

  private:
    [[nodiscard]] std::vector<NodeId> other_nodes() const;
    /// Waits until this node's table grants the queued request. Returns false at the deadline.
    [[nodiscard]] port::Task<contract::Result<bool>> await_turn(const Requester* requester,
                                                                Instant deadline);
    /// Waits until the other nodes have voted on this node's locks, in a round of RPCs that starts
    /// after this call.
    [[nodiscard]] port::Task<void> await_round();
    [[nodiscard]] port::Task<void> run_rounds();
    [[nodiscard]] port::Task<void> run_round();
    [[nodiscard]] port::Task<void> ask_vote(NodeId node, Buffer call, port::Gate::Hold hold);

    node::Core& core_;
    EndSession end_session_;
    AdvisoryTable table_;
    port::Notifier freed_;

    LockVotes votes_;
    std::int64_t run_ = 0;  ///< chosen in the first round
    std::int64_t rounds_wanted_ = 0;
    std::int64_t rounds_begun_ = 0;
    std::int64_t rounds_ended_ = 0;
    port::Notifier rounds_changed_;
    std::vector<LockVote> round_votes_;
    port::Gate asking_;
    port::Gate running_;
};

}  // namespace dlog::lockmanager
