/// Tracks detached coroutines, so that shutdown can destroy those that never finish.
#pragma once

#include <coroutine>
#include <mutex>

#include "port/sync.h"
#include "port/task.h"

namespace dlog::reactor {

/// The unfinished detached coroutines that one core started. The lock is needed because a coroutine
/// may finish on another core.
class Roots {
  public:
    Roots() = default;
    Roots(const Roots&) = delete;
    Roots& operator=(const Roots&) = delete;
    ~Roots();

    /// Returns a suspended coroutine that runs `task` and then frees itself.
    [[nodiscard]] std::coroutine_handle<> start(port::Task<void> task);
    /// Destroys the remaining coroutines, newest first. None of them may be running.
    void destroy_all();

  private:
    friend struct Root;
    void add(port::detail::WaitLink& link);
    void remove(port::detail::WaitLink& link);

    std::mutex mutex_;
    port::detail::WaitLink ring_;
};

}  // namespace dlog::reactor
