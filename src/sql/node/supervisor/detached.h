/// Makes a call that cannot be cancelled, such as a request to the controller, interruptible.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::supervisor {

/// A waiting statement notices an interrupt within this time.
inline constexpr Duration kInterruptInterval = milliseconds(50);

namespace detail {

template <class T>
struct Detached {
    std::optional<T> result;
    port::Notifier done;
};

template <class T>
port::Task<void> run_detached(node::Core* core, port::Task<T> task,
                              std::shared_ptr<Detached<T>> state) {
    const port::Gate::Hold hold = core->work.enter();
    state->result = co_await std::move(task);
    state->done.notify_all();
}

}  // namespace detail

/// Returns nullopt once `gives_up` is true, or if the node is stopping. The task then continues, so
/// it must own its arguments, and end when the node stops.
template <class T>
port::Task<std::optional<T>> await_detached(node::Core* core, port::Task<T> task,
                                            std::function<bool()> gives_up) {
    if (core->stopping.is_raised()) co_return std::nullopt;
    const auto state = std::make_shared<detail::Detached<T>>();
    core->ports.spawn.spawn(detail::run_detached(core, std::move(task), state));
    port::Clock& clock = core->ports.clock;
    while (!state->result && !gives_up()) {
        (void)co_await state->done.wait_until(clock, clock.now() + kInterruptInterval);
    }
    co_return std::move(state->result);
}

}  // namespace dlog::supervisor
