/// Runs one task to completion in a simulation, for tests.
#pragma once

#include <utility>

#include "base/time.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/task.h"
#include "sim/world.h"

namespace dlog::sim {

namespace detail {

inline port::Task<void> note_end(port::Task<void> task, bool* has_ended) {
    co_await std::move(task);
    *has_ended = true;
}

}  // namespace detail

/// Spawns the task on the core of `ports`, and runs the simulation until it finishes. Returns false
/// if that takes longer than `most`, in which case the simulation must not be resumed.
[[nodiscard]] inline bool run_task(World& world, port::Ports& ports, port::Task<void> task,
                                   Duration most = seconds(600)) {
    bool has_ended = false;
    ports.spawn.spawn(detail::note_end(std::move(task), &has_ended));
    return world.run_until([&] { return has_ended; }, most);
}

}  // namespace dlog::sim
