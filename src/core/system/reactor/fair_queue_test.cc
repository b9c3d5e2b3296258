/// Tests the scheduling order and shares of the fair queue, without an event loop.
#include "reactor/fair_queue.h"

#include <doctest/doctest.h>

#include <array>
#include <coroutine>
#include <vector>

using namespace dlog::reactor;

namespace {

/// Returns a distinct fake handle that is never resumed.
std::coroutine_handle<> handle_of(std::size_t number) {
    static std::array<std::uint64_t, 64> places{};
    return std::coroutine_handle<>::from_address(&places[number]);
}

TEST_CASE("those who have used nothing are let through in the order they came") {
    FairQueue line;
    std::vector<FairQueue::Share> shares(5);
    for (std::size_t i = 0; i < shares.size(); ++i) line.wait(shares[i], handle_of(i));
    for (std::size_t i = 0; i < shares.size(); ++i) CHECK(line.next() == handle_of(i));
    CHECK(line.is_empty());
}

TEST_CASE("who asks little is next, however many ask all the time") {
    FairQueue line;
    std::vector<FairQueue::Share> greedy(50);
    FairQueue::Share modest;
    for (std::size_t i = 0; i < greedy.size(); ++i) line.wait(greedy[i], handle_of(i));
    for (int turn = 1; turn <= 5000; ++turn) {
        const std::coroutine_handle<> handle = line.next();
        std::size_t i = 0;
        while (handle != handle_of(i)) ++i;
        greedy[i].use(FairQueue::kQuantum);
        line.wait(greedy[i], handle);
        // Half of what each of the others gets.
        if (turn % 50 != 0) continue;
        line.wait(modest, handle_of(60));
        CHECK(line.next() == handle_of(60));
        modest.use(FairQueue::kQuantum / 2);
    }
}

TEST_CASE("work is divided evenly, whatever each turn of a connection takes") {
    FairQueue line;
    std::array<FairQueue::Share, 3> shares;
    const std::array<std::uint64_t, 3> cost{1, 4, 32};
    std::array<std::uint64_t, 3> used{};
    for (std::size_t i = 0; i < shares.size(); ++i) line.wait(shares[i], handle_of(i));
    for (int turn = 0; turn < 10'000; ++turn) {
        const std::coroutine_handle<> handle = line.next();
        std::size_t i = 0;
        while (handle != handle_of(i)) ++i;
        shares[i].use(cost[i]);
        used[i] += cost[i];
        line.wait(shares[i], handle);
    }
    for (std::size_t i = 0; i < shares.size(); ++i) {
        CHECK(used[i] + 32 >= used[0]);
        CHECK(used[i] <= used[0] + 32);
    }
}

TEST_CASE("who was away long has a limited credit") {
    FairQueue line;
    FairQueue::Share away;
    FairQueue::Share busy;
    for (int turn = 0; turn < 100'000; ++turn) {
        line.wait(busy, handle_of(0));
        CHECK(line.next() == handle_of(0));
        busy.use(FairQueue::kQuantum);
    }
    line.wait(busy, handle_of(0));
    line.wait(away, handle_of(1));
    std::uint64_t used = 0;
    while (line.next() == handle_of(1)) {
        used += FairQueue::kQuantum;
        away.use(FairQueue::kQuantum);
        line.wait(away, handle_of(1));
        REQUIRE(used <= 2 * FairQueue::kCreditMax);
    }
    CHECK(used >= FairQueue::kCreditMax);
}

TEST_CASE("a connection has a few steps before it must wait again") {
    FairQueue line;
    FairQueue::Share share;
    CHECK(!share.must_wait());
    share.use(FairQueue::kQuantum - 1);
    CHECK(!share.must_wait());
    share.use(1);
    CHECK(share.must_wait());
    line.wait(share, handle_of(0));
    CHECK(line.next() == handle_of(0));
    CHECK(!share.must_wait());
}

}  // namespace
