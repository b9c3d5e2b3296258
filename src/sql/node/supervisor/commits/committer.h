/// Commits the SQL transactions of one core, with group commit.
///
/// A commit of one batch with nothing to validate needs no transaction: an idempotent producer
/// appends it, with one sync. Any other commit takes these steps, with four sequential syncs:
///
/// 1. Wait until all its partitions have leaders.
/// 2. Wait while a running group writes to one of its partitions. `next_group` then combines the
///    waiting commits, and they share one Kafka transaction with one batch per partition.
/// 3. Take a pooled producer, and add all partitions in one call to its coordinator (first sync).
/// 4. Write all batches in parallel (second sync). Each leader validates its batch as for Produce,
///    checks the conditions, verifies that the transaction is still open (KIP-890), and stamps
///    the batch above everything that this node's sessions have read (`ObservedTimes`).
/// 5. Commit at the coordinator, above these timestamps (third sync). The outcome is now final, and
///    every new snapshot has the records. A commit that validates its reads first fixes its commit
///    timestamp at the coordinator (one more sync), and validates them up to that timestamp.
///    A commit that holds locks confirms them at that point.
/// 6. Wait briefly for the transaction's own markers (fourth sync), and return the offsets. The
///    next reader would wait for them anyway, and with them it needs only the shared page.
///
/// If step 3, 4 or 5 fails without committing, the transaction is aborted. Each member waits for
/// the abort markers in its own partitions, and then retries alone, so it fails only for a cause of
/// its own. A retry writes to the partitions that were unavailable first, so that it does not hide
/// later records in the others while it waits.
///
/// Invariants:
/// - A commit is retried only if it is certain that its last attempt is not committed.
/// - Every transaction is committed or aborted: a producer returns to the pool only after that.
/// - A batch with an unknown outcome is resent unchanged, so it is written at most once.
#pragma once

#include <cstdint>
#include <vector>

#include "contract/error.h"
#include "coordination/decision.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/observed_times.h"
#include "supervisor/commits/producers.h"
#include "supervisor/commits/records.h"
#include "supervisor/commits/transaction_names.h"
#include "supervisor/internal_client.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Belongs to its core. Call `co_await close()` after the last commit and before destroying it.
class Committer {
  public:
    /// All arguments must outlive this object.
    Committer(node::Core& core, const InternalAccess& access, TransactionNames& names,
              ObservedTimes& observed)
        : clients_(core, access), producers_(clients_, names), observed_(observed) {}
    Committer(const Committer&) = delete;
    Committer& operator=(const Committer&) = delete;

    /// Commits all records of `message` or none, and returns their locations where they are known.
    /// The error 08007 leaves the outcome open. The caller checks the user's write access.
    [[nodiscard]] port::Task<contract::Result<ipc::Appended>> commit(
        CommitUser user, const ipc::WriteRecords* message);

    // A write that spans several messages runs its own transaction with these.
    [[nodiscard]] ClientPool& clients() { return clients_; }
    [[nodiscard]] ProducerPool& producers() { return producers_; }
    [[nodiscard]] ObservedTimes& observed() { return observed_; }

    void count_locking_commit() { ++locking_commits_; }
    void measure(node::MetricSums& sums) const;
    [[nodiscard]] port::Task<void> close();

  private:
    struct Member;
    using Committed = contract::Result<ipc::Appended>;

    [[nodiscard]] port::Task<Committed> commit_batch(CommitContext* context,
                                                     const RoutedRecords* records);
    [[nodiscard]] port::Task<Committed> commit_transaction(CommitContext* context, Member* member);
    /// Queues the commit, and returns when its group has finished.
    [[nodiscard]] port::Task<void> join_group(Member* member);
    void start_groups();
    [[nodiscard]] port::Task<void> run_group(std::vector<Member*> members);
    /// Runs one Kafka transaction, and sets the outcome of each member.
    [[nodiscard]] port::Task<void> attempt(CommitContext* context, std::vector<Member*> members);

    ClientPool clients_;
    ProducerPool producers_;
    ObservedTimes& observed_;
    /// Idle idempotent producers. Each batch takes a new epoch (KIP-360), so it has sequence number
    /// 0 whatever its partition and the outcome of the previous batch.
    std::vector<coordination::Producer> idempotent_;
    std::vector<Member*> waiting_;  ///< in arrival order
    std::vector<Member*> running_;
    port::Gate groups_;

    std::uint64_t batch_commits_ = 0;
    std::uint64_t locking_commits_ = 0;
    std::uint64_t grouped_commits_ = 0;
    std::uint64_t committed_groups_ = 0;
    std::uint64_t retries_ = 0;
};

}  // namespace dlog::supervisor
