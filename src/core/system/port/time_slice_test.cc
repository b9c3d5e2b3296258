#include "port/time_slice.h"

#include <doctest/doctest.h>

#include <utility>

namespace dlog::port {
namespace {

/// An event loop with one coroutine, and a clock that the test advances.
struct SteppedLoop final : Clock, Spawn {
    [[nodiscard]] Instant now() const override { return turn_start; }
    [[nodiscard]] Instant exact_now() const override { return time; }
    [[nodiscard]] Timestamp wall_now() const override { return kNoTimestamp; }
    void insert(Timer& /*timer*/) override {}
    void erase(Timer& /*timer*/) override {}
    [[nodiscard]] CoreId core() const override { return CoreId(0); }
    [[nodiscard]] std::uint32_t core_count() const override { return 1; }
    void post(CoreId /*core*/, std::coroutine_handle<> handle) override { ready = handle; }
    Task<void> offload_steps(std::move_only_function<bool()> /*step*/) override { co_return; }

    Instant turn_start;
    Instant time;
    std::coroutine_handle<> ready;
};

Task<void> work_for_ten_slices(SteppedLoop* loop) {
    Instant end;
    for (int i = 0; i < 1000; ++i) {
        co_await TimeSlice::Awaiter{{{*loop}, *loop}, end};
        loop->time = loop->time + Duration{TimeSlice::kLength.ns / 100};
    }
}

/// Other coroutines take `others` at the start of each turn.
int count_yields(Duration others) {
    SteppedLoop loop;
    loop.time = loop.time + others;
    loop.spawn(work_for_ten_slices(&loop));
    int yields = 0;
    for (; loop.ready; ++yields) {
        loop.turn_start = std::exchange(loop.time, loop.time + others);
        std::exchange(loop.ready, nullptr).resume();
    }
    return yields;
}

TEST_CASE("a loop gets whole turns of an idle core, and a slice of each turn of a busy one") {
    CHECK(count_yields({}) == 1);
    CHECK(count_yields(kLoopTurnMax * 2) == 10);
}

}  // namespace
}  // namespace dlog::port
