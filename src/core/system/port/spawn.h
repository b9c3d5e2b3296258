/// The Spawn port: starts coroutines and moves them between cores.
#pragma once

#include <coroutine>
#include <functional>
#include <utility>

#include "base/ids.h"
#include "port/task.h"

namespace dlog::port {

class Spawn {
  public:
    virtual ~Spawn() = default;
    /// The core that this object belongs to, and the number of cores.
    [[nodiscard]] virtual CoreId core() const = 0;
    [[nodiscard]] virtual std::uint32_t core_count() const = 0;

    /// Runs `task` inline until it first suspends. It then continues detached.
    virtual void spawn(Task<void> task) { start_detached(std::move(task)); }

    /// Queues `handle` in the mailbox of `core`, whose event loop resumes it. Posts from one core
    /// to another are resumed in order. Callable from any core.
    virtual void post(CoreId core, std::coroutine_handle<> handle) = 0;

    /// Runs `work` on the bounded compute thread pool, then resumes on this core. `work` must not
    /// access any state that a core owns.
    Task<void> offload(std::move_only_function<void()> work) {
        return offload_steps([work = std::move(work)]() mutable {
            work();
            return false;
        });
    }
    /// Like `offload`, for work that takes longer than a fraction of a millisecond. Calls `step`
    /// until it returns false, and lets other threads run between calls.
    virtual Task<void> offload_steps(std::move_only_function<bool()> step) = 0;
};

/// `co_await hop(spawn, core)` moves the coroutine and its local objects to `core`. It does not
/// suspend if the coroutine is already there.
struct Hop {
    Spawn& spawn;
    CoreId target;
    [[nodiscard]] bool await_ready() const { return spawn.core() == target; }
    void await_suspend(std::coroutine_handle<> self) const { spawn.post(target, self); }
    void await_resume() const {}
};

/// `spawn` must belong to the current core.
[[nodiscard]] inline Hop hop(Spawn& spawn, CoreId target) {
    return Hop{spawn, target};
}

/// `co_await yield(spawn)` lets all other ready coroutines on this core run first.
struct Yield {
    Spawn& spawn;
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> self) const { spawn.post(spawn.core(), self); }
    void await_resume() const {}
};
[[nodiscard]] inline Yield yield(Spawn& spawn) {
    return Yield{spawn};
}

}  // namespace dlog::port
