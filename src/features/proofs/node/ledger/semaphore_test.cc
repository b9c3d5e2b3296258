#include "proofs/node/ledger/semaphore.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "port/clock.h"
#include "sim/world.h"

namespace dlog::ledger {
namespace {

struct Seen {
    std::vector<int> order;
    int at_once = 0;
    int most_at_once = 0;
};

port::Task<void> work(port::Ports& ports, Semaphore& permits, int number, Seen& seen) {
    const Semaphore::Permit permit = co_await permits.take();
    seen.order.push_back(number);
    seen.most_at_once = std::max(seen.most_at_once, ++seen.at_once);
    // Some finish without suspending.
    if (number % 3 != 0) co_await port::sleep_for(ports.clock, milliseconds(number % 7));
    --seen.at_once;
}

TEST_CASE("permits are given in order, a few at once") {
    constexpr int kCount = 20'000;
    Seen seen;
    sim::World world(1);
    port::Ports& ports = world.add_host("node").ports();
    Semaphore permits(ports.spawn, 3);
    for (int i = 0; i < kCount; ++i) ports.spawn.spawn(work(ports, permits, i, seen));
    CHECK(world.run_until([&] { return seen.order.size() == kCount && seen.at_once == 0; },
                          seconds(600)));
    CHECK(std::ranges::is_sorted(seen.order));
    CHECK(seen.most_at_once == 3);
}

}  // namespace
}  // namespace dlog::ledger
