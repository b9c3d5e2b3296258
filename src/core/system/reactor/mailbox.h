/// A core's mailbox: the queue of coroutines that other threads have posted to that core.
#pragma once

#include <coroutine>
#include <mutex>
#include <span>
#include <vector>

namespace dlog::reactor {

/// A multi-producer, single-consumer FIFO queue. The lock is held only for a push or a swap. Only
/// the first producer after the consumer goes to sleep wakes it, so a burst costs one wakeup.
class Mailbox {
  public:
    /// Returns true if the consumer is asleep and the caller must wake it. Thread-safe.
    [[nodiscard]] bool push(std::coroutine_handle<> handle);
    [[nodiscard]] bool push_all(std::span<const std::coroutine_handle<>> handles);
    /// Like `push`, but without a handle. Thread-safe.
    [[nodiscard]] bool poke();

    /// Appends the queued handles to `into`. If there are none and `may_sleep` is set, marks the
    /// consumer as asleep. Returns true if the consumer may sleep.
    [[nodiscard]] bool take(std::vector<std::coroutine_handle<>>& into, bool may_sleep);
    [[nodiscard]] bool is_empty();
    void clear();

  private:
    std::mutex mutex_;
    std::vector<std::coroutine_handle<>> handles_;
    bool is_asleep_ = false;
    bool is_poked_ = false;
};

}  // namespace dlog::reactor
