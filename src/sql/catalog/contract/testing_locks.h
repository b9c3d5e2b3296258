/// Blocking row and table locks for the in-memory log of the tests.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "contract/locking/lock_table.h"
#include "contract/locks.h"

namespace dlog::contract {

/// The lock table that all transactions of one log share. Thread-safe. Unlike a node, it detects a
/// deadlock at once.
class TestingLockTable : public std::enable_shared_from_this<TestingLockTable> {
  public:
    /// Returns the offset of each key's latest record. Fails if the topic may not be locked.
    using FindLatest = std::function<Result<std::vector<std::int64_t>>(
        const Topic& topic, std::span<const std::string> keys)>;

    explicit TestingLockTable(FindLatest find_latest) : find_latest_(std::move(find_latest)) {}

    [[nodiscard]] std::shared_ptr<Locks> begin();
    /// Blocks until at least this many transactions wait for a lock.
    void await_waiters(std::size_t count);
    /// Makes all current waits fail with 57014.
    void interrupt_waiters();
    [[nodiscard]] std::size_t held_count();

  private:
    friend class TestingLocks;

    /// Returns false if the lock is taken and the options say to skip it.
    [[nodiscard]] Result<bool> acquire(locking::Owner owner, const locking::Request& request,
                                       const LockOptions& options);
    [[nodiscard]] Result<void> wait(locking::Owner owner, const locking::Request& request,
                                    std::int64_t timeout_ms, std::unique_lock<std::mutex>& lock);
    void release(locking::Owner owner, locking::Sequence from);

    const FindLatest find_latest_;
    std::mutex mutex_;
    std::condition_variable changed_;
    locking::LockTable table_;
    std::map<locking::Owner, locking::Sequence> waiters_;
    locking::Owner last_owner_ = 0;
    std::uint64_t interrupt_count_ = 0;
};

}  // namespace dlog::contract
