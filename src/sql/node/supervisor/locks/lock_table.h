/// The advisory locks held by one node's sessions, and their wait queues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "contract/node.h"

namespace dlog::supervisor {

/// Sessions are identified by process id. A lock is granted if no other session holds a conflicting
/// mode or is queued earlier for one.
class LockTable {
  public:
    static constexpr std::size_t kOfSessionMax = 4096;
    static constexpr std::size_t kPerUserMax = 16'384;

    /// Returns whether taking this lock would stay within the limits above.
    [[nodiscard]] bool has_room(std::int32_t process, const std::string& user,
                                const contract::Lock& lock) const;
    /// Returns the sessions that currently block `process` from taking the lock.
    [[nodiscard]] std::vector<std::int32_t> blockers(std::int32_t process,
                                                     const contract::Lock& lock) const;
    /// Acquires the lock, or increments its hold count. There must be no blockers.
    void take(std::int32_t process, const std::string& user, const contract::Lock& lock,
              bool is_for_transaction);
    /// Undoes one `take`. Returns false if the lock was not held.
    bool release(std::int32_t process, const contract::Lock& lock, bool is_for_transaction);
    void release_all(std::int32_t process, bool is_for_transaction);

    /// A session waits for one lock at a time.
    void begin_wait(std::int32_t process, const contract::Lock& lock, std::int64_t now_ms);
    void end_wait(std::int32_t process);
    /// Returns whether the session is part of a cycle in the wait-for graph.
    [[nodiscard]] bool is_deadlocked(std::int32_t process) const;

    [[nodiscard]] bool is_empty() const { return holders_.empty(); }
    [[nodiscard]] bool holds_any(std::int32_t process) const { return sessions_.contains(process); }
    [[nodiscard]] std::vector<std::int32_t> holders(const contract::Lock& lock) const;
    /// Returns whether any session holds the lock in a conflicting mode.
    [[nodiscard]] bool is_in_the_way(const contract::Lock& lock) const;
    /// Returns all held locks, sorted.
    [[nodiscard]] std::vector<contract::Lock> held() const;
    /// Lists held locks, up to about `count_max`, followed by all waiting requests.
    [[nodiscard]] std::vector<contract::SessionLock> list(std::size_t count_max) const;
    /// Maps each waiting session to its blockers.
    [[nodiscard]] std::map<std::int32_t, std::vector<std::int32_t>> waits() const;

  private:
    /// A session's hold counts for one lock.
    struct Counts {
        std::int64_t for_session = 0;
        std::int64_t for_transaction = 0;
    };
    struct Session {
        std::string user;
        std::map<contract::Lock, Counts> locks;
    };

    void forget(std::int32_t process, contract::Lock lock);

    std::map<std::int32_t, Session> sessions_;  ///< sessions that hold locks
    std::map<contract::Lock, std::vector<std::int32_t>> holders_;
    std::map<std::string, std::size_t> count_of_user_;
    std::vector<contract::SessionLock> waiting_;  ///< in arrival order
};

/// Returns the lock modes on the same key that conflict with `lock`.
[[nodiscard]] std::vector<contract::Lock> conflicts_of(const contract::Lock& lock);

}  // namespace dlog::supervisor
