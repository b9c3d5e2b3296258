/// The user, the time limits and the Kafka client of a running commit.
#pragma once

#include <atomic>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "client/connection.h"
#include "client/error.h"
#include "contract/error.h"
#include "lockmanager/leader_cache.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/grouping.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// The maximum is also the interval at which a waiting commit looks for an interrupt.
inline constexpr RetryPolicy kCommitRetry{milliseconds(1), milliseconds(50)};

/// A commit continues this long after an interrupt or on a full disk, so that its outcome is
/// usually known.
inline constexpr Duration kCommitGrace = seconds(2);
/// The time for which a commit retries, like Kafka's delivery.timeout.ms.
inline constexpr Duration kCommitTimeout = seconds(120);
/// The time limit of a request to another node, and of the last steps of a transaction.
inline constexpr Duration kCommitStepTimeout = seconds(30);

struct CommitFailure {
    contract::Error error;
    /// No record is or will be committed, and a new transaction may succeed.
    bool is_retriable = false;
};
using CommitAttempt = std::expected<void, CommitFailure>;

/// Fails unless the transaction still has its locks (lockmanager/transaction.h, step 7).
using LockCheck = std::function<port::Task<contract::Result<void>>()>;

/// The user on whose behalf records are written.
struct CommitUser {
    /// Has the node's privileges, which transactional ids require. Topic ACLs are checked earlier.
    access::Caller caller;
    /// The session's statement cancellation flag.
    std::shared_ptr<const std::atomic<bool>> is_interrupted;
    /// Null unless locks protect reads that no conditional record validates.
    LockCheck check_locks = {};
};

/// Keeps the Kafka clients of finished commits, with their connections, for later commits of the
/// same user. Belongs to its core.
class ClientPool {
  public:
    ClientPool(node::Core& core, const InternalAccess& access) : core_(core), access_(access) {}
    ClientPool(const ClientPool&) = delete;
    ClientPool& operator=(const ClientPool&) = delete;

    [[nodiscard]] node::Core& core() const { return core_; }
    [[nodiscard]] const InternalAccess& access() const { return access_; }
    [[nodiscard]] std::unique_ptr<InternalClient> take(const access::Caller& caller);
    void give_back(access::Caller caller, std::unique_ptr<InternalClient> client);
    [[nodiscard]] port::Task<void> close();

  private:
    using Idle = std::pair<access::Caller, std::unique_ptr<InternalClient>>;

    [[nodiscard]] port::Task<void> dispose(std::unique_ptr<InternalClient> client);

    node::Core& core_;
    const InternalAccess& access_;
    std::deque<Idle> idle_;  ///< the least recently used first
    port::Gate disposals_;
};

/// Bounds all waits of one commit, or of one group of commits. Belongs to its core.
class CommitContext final : private port::Timer {
  public:
    CommitContext(ClientPool& clients, const CommitUser& user, Instant deadline);
    ~CommitContext() override;

    /// Adds a member of the group. The context counts as interrupted only if all its users are.
    void add(const CommitUser& user);
    /// Makes the deadline pass now.
    void cancel() { deadline_ = now(); }

    [[nodiscard]] node::Core& core() const { return clients_.core(); }
    [[nodiscard]] const InternalAccess& access() const { return clients_.access(); }
    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    [[nodiscard]] Instant now() const { return core().ports.clock.now(); }
    [[nodiscard]] bool is_interrupted() const;
    /// True after the deadline, kCommitGrace after an interrupt, and when the node stops.
    [[nodiscard]] bool is_over();

    [[nodiscard]] bool relies_on_locks() const { return !lock_checks_.empty(); }
    /// Fails if any member has lost a lock.
    [[nodiscard]] port::Task<contract::Result<void>> check_locks();

    /// Increases `*backoff` and sleeps for it. Returns false if the caller must not retry. An
    /// interrupt has that effect at once, unless the outcome `is_unknown`.
    [[nodiscard]] port::Task<bool> pause(Backoff* backoff, bool is_unknown);
    /// Returns the SQL error of a commit that ends with `last`, or stops retrying after it.
    [[nodiscard]] contract::Error error_of(const client::Error& last, bool is_unknown) const;
    /// Returns the SQL error of a commit that may not start an attempt.
    [[nodiscard]] contract::Error error_before_start() const;

    /// Returns the partition's leader as this node knows it, without a metadata request.
    [[nodiscard]] port::Task<lockmanager::Leader> leader_of(const Destination& partition) const;
    /// Takes a client from the pool on first use. Its calls fail once `is_over`.
    [[nodiscard]] InternalClient& client();
    [[nodiscard]] port::Task<client::Result<client::ConnectionPtr>> connect(NodeId node);

  private:
    void fired() override;

    ClientPool& clients_;
    const access::Caller caller_;
    std::vector<std::shared_ptr<const std::atomic<bool>>> interrupts_;
    std::vector<LockCheck> lock_checks_;
    Instant deadline_;
    std::unique_ptr<InternalClient> client_;
};

}  // namespace dlog::supervisor
