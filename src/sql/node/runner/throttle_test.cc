#include "runner/throttle.h"

#include <doctest/doctest.h>

namespace dlog::runner {
namespace {

using namespace std::chrono_literals;

/// Works for 10 ms, and returns how long the thread then sleeps. The node is busy for `busy`.
Throttle::Duration sleep_after_work(std::uint32_t percent, Throttle::Duration busy) {
    Throttle throttle(percent);
    Throttle::Times now{.wall = 10ms, .thread_cpu = 10ms};
    for (;;) {
        now.node_cpu = std::min(now.wall, busy);
        const Throttle::Duration sleep = throttle.next_sleep(now);
        if (sleep == 0ms) return now.wall - 10ms;
        now.wall += sleep;
    }
}

TEST_CASE("with a share of 5 percent on a busy node, work is followed by 19 times as much sleep") {
    CHECK(sleep_after_work(5, 1h) == 190ms);
    CHECK(sleep_after_work(100, 1h) == 0ms);
}

TEST_CASE("an idle node does not throttle, and ends a sleep that has begun") {
    CHECK(sleep_after_work(1, 1ms) == 0ms);
    CHECK(sleep_after_work(1, 110ms) == 200ms);
}

}  // namespace
}  // namespace dlog::runner
