/// Keeps each iteration (turn) of the event loop short. In the simulator, turns take no time.
#pragma once

#include "base/time.h"
#include "port/clock.h"
#include "port/ports.h"
#include "port/spawn.h"

namespace dlog::port {

inline constexpr Duration kLoopTurnMax = milliseconds(5);

[[nodiscard]] inline bool is_turn_over(const Clock& clock) {
    return clock.exact_now() - clock.now() > kLoopTurnMax;
}

struct YieldIfDue : Yield {
    const Clock& clock;
    [[nodiscard]] bool await_ready() const { return !is_turn_over(clock); }
};

/// Use `co_await yield_if_due(ports)` in every loop whose length a client controls.
[[nodiscard]] inline YieldIfDue yield_if_due(const Ports& ports) {
    return {{ports.spawn}, ports.clock};
}

/// Yields until the current event loop turn has time left. Use it for coroutines that are woken in
/// bulk: after a single yield, all would run in the next turn. The wait is bounded, because every
/// turn of a saturated loop is long.
[[nodiscard]] inline Task<void> await_short_turn(const Ports* ports) {
    constexpr int kTurnsMax = 32;
    for (int i = 0; i < kTurnsMax && is_turn_over(ports->clock); ++i) co_await yield(ports->spawn);
}

}  // namespace dlog::port
