/// The advisory locks of one node's sessions, and the queues for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "contract/node.h"

namespace dlog::supervisor {

/// Sessions go by their process numbers. A session gets a lock if no other one holds it in a mode
/// that conflicts, nor has begun to wait for such a mode before it.
class LockTable {
  public:
    static constexpr std::size_t kOfSessionMost = 4096;
    static constexpr std::size_t kOfUserMost = 16'384;

    /// Whether the session may have this lock too, by the limits above.
    [[nodiscard]] bool has_room(std::int32_t process, const std::string& user,
                                const contract::Lock& lock) const;
    /// The sessions that keep this one from taking the lock now.
    [[nodiscard]] std::vector<std::int32_t> blockers(std::int32_t process,
                                                     const contract::Lock& lock) const;
    /// Takes the lock once more. It has no blockers.
    void take(std::int32_t process, const std::string& user, const contract::Lock& lock,
              bool is_for_transaction);
    /// Takes back one `take`. Returns false if there was none.
    bool release(std::int32_t process, const contract::Lock& lock, bool is_for_transaction);
    void release_all(std::int32_t process, bool is_for_transaction);

    /// A session waits for one lock at a time.
    void begin_wait(std::int32_t process, const contract::Lock& lock, std::int64_t now_ms);
    void end_wait(std::int32_t process);
    /// Whether the session waits for itself, by way of others.
    [[nodiscard]] bool is_deadlocked(std::int32_t process) const;

    [[nodiscard]] bool is_empty() const { return holders_.empty(); }
    [[nodiscard]] bool holds_any(std::int32_t process) const { return sessions_.contains(process); }
    [[nodiscard]] std::vector<std::int32_t> holders(const contract::Lock& lock) const;
    /// Whether a session holds the lock in a mode that conflicts.
    [[nodiscard]] bool is_in_the_way(const contract::Lock& lock) const;
    /// The locks that any session holds, in order.
    [[nodiscard]] std::vector<contract::Lock> held() const;
    /// Those that are held come first, as far as `count_most` lets them.
    [[nodiscard]] std::vector<contract::SessionLock> list(std::size_t count_most) const;
    /// The sessions that wait, each with its blockers.
    [[nodiscard]] std::map<std::int32_t, std::vector<std::int32_t>> waits() const;

  private:
    /// How often a session has taken a lock.
    struct Counts {
        std::int64_t for_session = 0;
        std::int64_t for_transaction = 0;
    };
    struct Session {
        std::string user;
        std::map<contract::Lock, Counts> locks;
    };

    void forget(std::int32_t process, contract::Lock lock);

    std::map<std::int32_t, Session> sessions_;  ///< those with locks
    std::map<contract::Lock, std::vector<std::int32_t>> holders_;
    std::map<std::string, std::size_t> count_of_user_;
    std::vector<contract::SessionLock> waiting_;  ///< in the order in which they came
};

/// The modes of the lock's key that another session may not have beside it.
[[nodiscard]] std::vector<contract::Lock> conflicts_of(const contract::Lock& lock);

}  // namespace dlog::supervisor
