/// The advisory locks that one node knows: those of its sessions, and the claims of other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "contract/locking/deadlocks.h"
#include "contract/locking/lock_table.h"
#include "contract/node.h"
#include "lockmanager/items.h"
#include "lockmanager/lock_budget.h"

namespace dlog::lockmanager {

/// Adds hold counts and limits to a `locking::LockTable`, which decides who holds and who waits.
/// Each session is an owner in that table, and so is each other node.
class AdvisoryTable {
  public:
    using Process = locking::Process;

    static constexpr std::size_t kPerSessionMax = 4096;
    static constexpr std::size_t kPerUserMax = 16'384;

    /// Acquires the lock, increments its hold count, or queues for it: see `is_waiting`. Returns
    /// false, and changes nothing, at a limit. The session must not be waiting already.
    [[nodiscard]] bool request(Process process, const std::string& user, const contract::Lock& lock,
                               bool is_for_transaction, std::int64_t now_ms);
    /// Makes a waiting session wait only for the holders.
    void move_ahead(Process process);
    /// Undoes one `request`, whether granted or queued. Returns false if there was none.
    bool release(Process process, const contract::Lock& lock, bool is_for_transaction);
    void release_all(Process process, bool is_for_transaction);
    /// Replaces the claims of the node process `run`. Returns the sorted indexes of those that it
    /// rejects, because a session or a third node holds a conflicting lock.
    std::vector<std::int32_t> replace_claims(std::int64_t run,
                                             std::span<const contract::Lock> claims);

    // These describe only this node's sessions.

    [[nodiscard]] bool is_empty() const { return sessions_.empty(); }
    [[nodiscard]] bool holds_any(Process process) const { return sessions_.contains(process); }
    [[nodiscard]] bool is_waiting(Process process) const { return table_.is_waiting(process); }
    /// Returns all held locks, sorted.
    [[nodiscard]] std::vector<contract::Lock> held() const;
    /// Lists all waiting requests, and held locks until there are `count_max` entries.
    [[nodiscard]] std::vector<contract::SessionLock> list(std::size_t count_max) const;
    /// Maps each waiting session to its blockers.
    [[nodiscard]] std::map<Process, std::vector<Process>> waits() const;
    /// Adds the locks of the sessions in `report.waits`, and the edges between local sessions.
    void add_to(WaitReport& report) const;

  private:
    /// A session's request for one lock, and its hold counts.
    struct Hold {
        locking::Sequence sequence = 0;
        std::int64_t for_session = 0;
        std::int64_t for_transaction = 0;
    };
    struct Session {
        std::string user;
        std::map<contract::Lock, Hold> locks = {};
        contract::SessionLock latest = {};  ///< Only this request can be queued.
    };

    /// Releases the lock if both of its hold counts are zero.
    void release_if_unused(Process process, contract::Lock lock);

    locking::LockTable table_;
    locking::Sequence last_sequence_ = 0;
    LockBudget budget_{kPerUserMax, 0};
    std::map<Process, Session> sessions_;  ///< those that hold or await a lock
    std::map<locking::Owner, std::map<contract::Lock, locking::Sequence>> claims_;
};

}  // namespace dlog::lockmanager
