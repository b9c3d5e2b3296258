#include "runner/ticker.h"

#include <doctest/doctest.h>

#include <chrono>
#include <semaphore>
#include <thread>

namespace dlog::runner {
namespace {

TEST_CASE("a check is called until it returns false, also after the ticker has slept") {
    std::binary_semaphore is_done(0);
    int calls = 0;
    Ticker ticker(std::chrono::milliseconds(1));
    for (int round = 0; round < 2; ++round) {
        ticker.add([&] {
            const bool goes_on = ++calls % 3 != 0;
            if (!goes_on) is_done.release();
            return goes_on;
        });
        is_done.acquire();
        while (!ticker.is_asleep()) std::this_thread::yield();
    }
    ticker.stop();
    CHECK(calls == 6);
}

}  // namespace
}  // namespace dlog::runner
