/// One core's share of the lock manager, and the routing of requests to partition leaders.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "contract/locking/lock_table.h"
#include "lockmanager/advisory_locks.h"
#include "lockmanager/deadlock_detector.h"
#include "lockmanager/items.h"
#include "lockmanager/leader_cache.h"
#include "lockmanager/leader_locks.h"
#include "lockmanager/lock_budget.h"
#include "node/core.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::lockmanager {

class Transaction;

/// Every node has it, because any node can lead a table's partition. It does no background work
/// while no locks are held.
class LockManager final : public node::Part {
  public:
    explicit LockManager(node::Core& core)
        : core_(core),
          leaders_(core),
          leader_locks_(core),
          deadlocks_(core),
          advisory_locks_(core) {}

    void close() override { leaders_.close(); }
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override {
        for (const auto& topic : deleted_topics) leader_locks_.forget(topic.id);
    }
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    [[nodiscard]] node::Core& core() const { return core_; }
    [[nodiscard]] LeaderCache& leaders() { return leaders_; }
    [[nodiscard]] LeaderLocks& leader_locks() { return leader_locks_; }
    [[nodiscard]] DeadlockDetector& deadlocks() { return deadlocks_; }
    /// Only the first core's are used.
    [[nodiscard]] AdvisoryLocks& advisory_locks() { return advisory_locks_; }
    /// The node's budget, which all cores share.
    [[nodiscard]] LockBudget& budget() const;

    /// Registers a transaction of this core, and returns its id, which is unique in the cluster.
    [[nodiscard]] locking::Owner add(Transaction& transaction);
    void remove(locking::Owner owner) { transactions_.erase(owner); }
    /// Returns ascending positive numbers.
    [[nodiscard]] locking::Sequence next_sequence() { return ++last_sequence_; }

    // These send a request to `node`. For this node that is a call on the partitions' cores.

    /// Returns one outcome per item, even if the RPC fails.
    [[nodiscard]] port::Task<AcquireResult> send_acquire(NodeId node, const Acquire* request);
    [[nodiscard]] port::Task<void> send_release(NodeId node, const Release* request);
    /// These two return false if the node rejects the request, or does not respond.
    [[nodiscard]] port::Task<bool> send_confirm(NodeId node, const Confirm* request);
    [[nodiscard]] port::Task<bool> send_check(NodeId node, const CheckCommits* request);
    /// Only for this node.
    [[nodiscard]] port::Task<void> wake(const Wake* request);

  private:
    [[nodiscard]] node::Core& core_of(TopicId topic, std::int32_t partition) const;
    [[nodiscard]] bool is_core(std::int32_t number) const;
    [[nodiscard]] port::Task<AcquireResult> acquire_here(const Acquire* request);

    [[nodiscard]] port::Task<std::optional<Buffer>> serve(Buffer body);
    // Each validates an RPC, and returns nullopt to reject it.
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const Acquire* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const Release* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const Wake* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const CheckOwners* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const ListWaits* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const Confirm* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const CheckCommits* request);
    [[nodiscard]] port::Task<std::optional<Buffer>> respond(const LockClaims* request);

    node::Core& core_;
    LeaderCache leaders_;
    LeaderLocks leader_locks_;
    DeadlockDetector deadlocks_;
    AdvisoryLocks advisory_locks_;
    LockBudget budget_;  ///< Only the first core's is used.
    std::map<locking::Owner, Transaction*> transactions_;
    std::optional<locking::Owner> last_owner_;
    locking::Sequence last_sequence_ = kAdvisorySequence;
};

}  // namespace dlog::lockmanager
