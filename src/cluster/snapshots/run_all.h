/// Runs coroutines concurrently on one core.
#pragma once

#include <utility>
#include <vector>

#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::snapshots {

inline port::Task<void> run_holding(port::Gate* gate, port::Task<void> task) {
    const port::Gate::Hold hold = gate->enter();
    co_await std::move(task);
}

/// Returns when all tasks have ended. They must end on this core.
inline port::Task<void> run_all(port::Spawn* spawn, std::vector<port::Task<void>> tasks) {
    port::Gate running;
    for (port::Task<void>& task : tasks) spawn->spawn(run_holding(&running, std::move(task)));
    while (running.held() > 0) co_await running.left().wait();
}

}  // namespace dlog::snapshots
