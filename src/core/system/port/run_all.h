/// Runs coroutines concurrently on one core.
#pragma once

#include <utility>
#include <vector>

#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::port {

inline Task<void> run_holding(Gate* gate, Task<void> task) {
    const Gate::Hold hold = gate->enter();
    co_await std::move(task);
}

/// Returns when all tasks have ended. They must end on this core.
inline Task<void> run_all(Spawn* spawn, std::vector<Task<void>> tasks) {
    Gate running;
    for (Task<void>& task : tasks) spawn->spawn(run_holding(&running, std::move(task)));
    while (running.held() > 0) co_await running.left().wait();
}

}  // namespace dlog::port
