/// The requester's side: the locks of one SQL transaction.
///
/// A row's lock is kept by the leader of its partition, and a table's by the leader of partition 0.
/// A request must behave as if it took its locks one by one in the given order, because
/// applications avoid deadlocks by that order.
///
/// 1. Try all locks without queueing, with one request per leader. Usually all are granted.
/// 2. Otherwise keep the locks before the first one that was not, and undo the later ones.
/// 3. Queue for that lock alone. The leader responds at once, and sends Wake when it has granted
///    the lock. Repeat the request then, and periodically in any case. So no RPC stays open, and a
///    lost message or a new leader only delays the wait.
/// 4. Continue at step 1 with fewer locks at a time, since more conflicts are likely.
///
/// A leader change loses the locks, as does a leader that takes their node for failed. So:
///
/// 5. Before its commit, the transaction marks itself as committing, and then confirms with each
///    leader that it still has its lease and the locks.
/// 6. A new leader grants nothing until no live node has such a transaction from an earlier epoch.
///    It is elected after the lease of step 5, so it sees the mark.
/// 7. That leaves a node that is taken for failed, and commits later. Conditional records reject
///    such a commit if it overwrites a changed row. If its locks guard other reads, the commit
///    confirms them again once its records are written and its timestamp is fixed. A later holder's
///    snapshot is then after that timestamp, and waits for the outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "contract/error.h"
#include "contract/locks.h"
#include "contract/node.h"
#include "lockmanager/held_locks.h"
#include "lockmanager/items.h"
#include "lockmanager/lock_manager.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::lockmanager {

/// One request of the engine. See `contract::Locks` for the semantics.
struct LockCall {
    TopicId topic;
    contract::LockOptions options = {};
    /// If false, the call returns where it would have to wait.
    bool may_wait = true;
    std::size_t grants_max = std::numeric_limits<std::size_t>::max();
};

struct LockProgress {
    /// One entry for each key up to the last one that was tried.
    std::vector<contract::RowGrant> grants = {};
    bool must_wait = false;
};

/// Belongs to its core. Calls must not overlap, except for `wake` and the const ones. The caller
/// checks privileges, and awaits `release` before it destroys the object.
class Transaction {
  public:
    /// A request fails if its partition has no usable leader for this long.
    static constexpr Duration kLeaderlessMax = seconds(30);

    Transaction(LockManager& manager, Requester requester);
    Transaction(const Transaction&) = delete;
    Transaction& operator=(const Transaction&) = delete;
    ~Transaction() { manager_.remove(owner_); }

    /// Takes at most `kKeysMax` keys.
    [[nodiscard]] port::Task<contract::Result<LockProgress>> lock_rows(
        LockCall call, std::span<const ByteView> keys);
    [[nodiscard]] port::Task<contract::Result<LockProgress>> lock_table(LockCall call,
                                                                        bool is_keyed);
    /// False if `confirm` would do nothing.
    [[nodiscard]] bool needs_confirmation() const;
    /// Step 5. See `contract::Locks::confirm`.
    [[nodiscard]] port::Task<contract::Result<void>> confirm();
    /// Step 6.
    [[nodiscard]] bool is_committing_before(const GroupId& group, LeaderEpoch epoch) const;
    [[nodiscard]] port::Task<void> roll_back_to(std::uint64_t step);
    [[nodiscard]] port::Task<void> release() { return undo(locking::LockTable::kFirst); }

    /// Makes a waiting call repeat its request.
    void wake();
    /// Adds the table locks and the current wait.
    void describe(contract::SessionInfo& session) const;

  private:
    /// A request that is queued at a leader.
    struct Queued {
        contract::TableLock lock;
        std::vector<std::int32_t> blockers;
    };

    /// Starts a call, and returns the topic's partition count.
    [[nodiscard]] contract::Result<std::int32_t> begin(const LockCall& call);
    /// Fails if the statement must stop waiting for a lock on this topic.
    [[nodiscard]] contract::Result<void> check_running(TopicId topic) const;
    /// Accounts for the memory of the locks that the items would add.
    [[nodiscard]] contract::Result<void> reserve(std::span<const Item> items);
    /// Fails if this outcome ends the call.
    [[nodiscard]] contract::Result<void> check_outcome(const LockCall& call, const Item& item,
                                                       const Outcome& outcome) const;

    /// Steps 1, 2 and 4.
    [[nodiscard]] port::Task<contract::Result<LockProgress>> acquire(LockCall call,
                                                                     std::vector<Item> items);
    /// Step 3. A failure withdraws the request.
    [[nodiscard]] port::Task<contract::Result<Outcome>> wait_for(const LockCall* call, Item* item);
    /// Repeats the request until it is done, or returns kNotTried when its leader has changed.
    [[nodiscard]] port::Task<contract::Result<Outcome>> wait_at_leader(const LockCall* call,
                                                                       Item* item,
                                                                       Instant deadline);
    /// Sends each item to its leader. Items after the first one that is not done may be left out.
    [[nodiscard]] port::Task<AcquireResult> send(std::span<const Item> items,
                                                 locking::Queueing queueing, bool skips_rows);
    /// Releases the locks from this sequence number on.
    [[nodiscard]] port::Task<void> undo(locking::Sequence first);

    LockManager& manager_;
    node::Core& core_;
    const Requester requester_;
    const locking::Owner owner_;
    const std::int64_t start_ms_;

    HeldLocks held_;
    std::size_t reserved_rows_ = 0;
    std::map<TopicId, std::string> topic_names_;
    bool is_committing_ = false;
    /// The partitions for which each node has received requests.
    std::map<NodeId, std::set<GroupId>> contacted_;

    std::optional<Queued> queued_;
    port::Notifier woken_;
    bool is_woken_ = false;
};

}  // namespace dlog::lockmanager
