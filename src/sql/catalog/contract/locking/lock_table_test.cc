#include "contract/locking/lock_table.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <vector>

#include "base/random.h"

namespace dlog::locking {
namespace {

using enum Mode;
using Owners = std::vector<Owner>;

Resource row(std::uint64_t number) {
    return {.key_high = number, .is_row = true};
}

/// A lock table that numbers the requests.
struct Locker {
    bool take(Owner owner, Mode mode, std::uint64_t key = 0,
              Queueing queueing = Queueing::kInOrder) {
        return table.acquire(owner, {row(key), mode, ++sequence}, queueing, granted);
    }
    /// Returns the owners whose waits ended.
    Owners release(Owner owner, Sequence from = LockTable::kFirst) {
        granted.clear();
        table.release(owner, from, granted);
        return granted;
    }

    LockTable table;
    Sequence sequence = 0;
    Owners granted;
};

TEST_CASE("one request can be undone while later ones stay") {
    Locker locks;
    CHECK(locks.take(1, kExclusive, 1));
    CHECK(locks.take(1, kExclusive, 2));
    CHECK(!locks.take(2, kShared, 1));
    CHECK(!locks.take(3, kShared, 1));
    CHECK(locks.table.is_waiting(3));
    locks.table.release_one(3, 4, locks.granted);
    CHECK(!locks.table.contains(3));
    locks.table.release_one(1, 1, locks.granted);
    CHECK(locks.granted == Owners{2});
    CHECK(!locks.table.is_waiting(2));
    CHECK(locks.table.modes_of(1, row(1)) == 0);
    CHECK(locks.table.modes_of(1, row(2)) == bit_of(kExclusive));
}

TEST_CASE("modes conflict as in Gray's table") {
    const char* const compatible[] = {"yyyyn", "yynnn", "ynynn", "ynnnn", "nnnnn"};
    for (std::size_t held = 0; held < kModeCount; ++held) {
        for (std::size_t wanted = 0; wanted < kModeCount; ++wanted) {
            Locker locks;
            CHECK(locks.take(1, static_cast<Mode>(held)));
            CHECK(locks.take(2, static_cast<Mode>(wanted)) == (compatible[held][wanted] == 'y'));
        }
    }
}

TEST_CASE("waiters are granted in arrival order, and shared ones together") {
    Locker locks;
    CHECK(locks.take(1, kShared));
    CHECK(!locks.take(2, kExclusive));
    CHECK(!locks.take(3, kShared));
    CHECK(!locks.take(4, kShared));
    CHECK(!locks.take(5, kExclusive));
    CHECK(locks.table.blockers(3, 9) == Owners{2});
    CHECK(locks.table.blockers(5, 9) == Owners{1, 2, 3, 4});
    CHECK(locks.release(1) == Owners{2});
    CHECK(locks.release(2) == Owners{3, 4});
    CHECK(locks.release(3).empty());
    CHECK(locks.release(4) == Owners{5});
}

TEST_CASE("a request passes a waiter with which it does not conflict") {
    Locker locks;
    CHECK(locks.take(1, kIntentionExclusive));
    CHECK(!locks.take(2, kShared));
    CHECK(locks.take(3, kIntentionShared));
    CHECK(!locks.take(4, kIntentionExclusive));
    CHECK(locks.release(2) == Owners{4});
}

TEST_CASE("an upgrade goes ahead of the queue") {
    Locker locks;
    CHECK(locks.take(1, kShared));
    CHECK(locks.take(2, kShared));
    CHECK(!locks.take(3, kExclusive));
    CHECK(!locks.take(1, kExclusive));
    CHECK(locks.release(2) == Owners{1});
    CHECK(locks.release(1) == Owners{3});
}

TEST_CASE("a repeated request keeps its place, and can move ahead") {
    Locker locks;
    CHECK(locks.take(1, kShared));
    const Request second{row(0), kExclusive, 100};
    const Request third{row(0), kShared, 100};
    CHECK(!locks.table.acquire(2, second, Queueing::kInOrder, locks.granted));
    CHECK(!locks.table.acquire(3, third, Queueing::kInOrder, locks.granted));
    CHECK(!locks.table.acquire(2, second, Queueing::kInOrder, locks.granted));
    CHECK(locks.table.blockers(3, 9) == Owners{2});
    CHECK(locks.table.acquire(3, third, Queueing::kAhead, locks.granted));
}

TEST_CASE("a request that may not queue leaves no trace") {
    Locker locks;
    CHECK(locks.take(1, kExclusive));
    CHECK(!locks.take(2, kExclusive, 0, Queueing::kNone));
    CHECK(!locks.table.contains(2));
    CHECK(locks.release(1).empty());
}

TEST_CASE("a partial release undoes later locks and upgrades only") {
    Locker locks;
    CHECK(locks.take(1, kShared, 1));
    const Sequence savepoint = locks.sequence + 1;
    CHECK(locks.take(1, kShared, 1));
    CHECK(locks.take(1, kExclusive, 1));
    CHECK(locks.take(1, kExclusive, 2));
    CHECK(!locks.take(2, kShared, 1));
    CHECK(locks.release(1, savepoint) == Owners{2});
    CHECK(locks.table.modes_of(1, row(1)) == bit_of(kShared));
    CHECK(locks.table.modes_of(1, row(2)) == 0);
}

TEST_CASE("a large release proceeds in slices") {
    Locker locks;
    for (std::uint64_t key = 0; key < 10; ++key) CHECK(locks.take(1, kExclusive, key));
    CHECK(!locks.table.release(1, LockTable::kFirst, locks.granted, 6));
    CHECK(locks.table.held_count() == 4);
    CHECK(locks.table.release(1, LockTable::kFirst, locks.granted, 6));
    CHECK(!locks.table.contains(1));
}

TEST_CASE("a queue of exclusive requests has two edges per waiter") {
    for (const Mode mode : {Mode::kExclusive, kNoKeyExclusive}) {
        Locker locks;
        for (Owner owner = 0; owner <= 1000; ++owner) (void)locks.take(owner, mode);
        CHECK(locks.table.edges(LockTable::kNoLimit).size() == 1999);
        CHECK(locks.table.edges(10).size() == 10);
    }
}

TEST_CASE("a crowded lock does not displace the edges of other locks") {
    Locker locks;
    for (Owner owner = 0; owner < 20; ++owner) (void)locks.take(owner, kExclusive);
    CHECK(locks.take(100, kExclusive, 1));
    CHECK(!locks.take(101, kExclusive, 1));
    CHECK(std::ranges::count(locks.table.edges(10), 101, &Blocking::waiter) == 1);
}

/// Checks that holders are compatible, and that exactly the waiters have blockers and edges.
void check_invariants(const LockTable& table, const std::set<Owner>& waiting, Owner owner_count,
                      std::uint64_t key_count) {
    bool holds = true;
    for (std::uint64_t key = 0; key < key_count; ++key) {
        Modes excluded = 0;
        for (Owner owner = 0; owner < owner_count; ++owner) {
            const Modes modes = table.modes_of(owner, row(key));
            holds = holds && (modes & excluded) == 0;
            for (std::size_t mode = 0; mode < kModeCount; ++mode)
                if ((modes >> mode & 1U) != 0) excluded |= conflicts_of(static_cast<Mode>(mode));
        }
    }
    std::set<Owner> with_edges;
    for (const Blocking& edge : table.edges(LockTable::kNoLimit)) {
        with_edges.insert(edge.waiter);
        holds = holds && std::ranges::count(table.blockers(edge.waiter, 99), edge.blocker) == 1;
    }
    for (Owner owner = 0; owner < owner_count; ++owner)
        holds = holds && table.blockers(owner, 1).empty() != waiting.contains(owner);
    REQUIRE((holds && with_edges == waiting));
}

TEST_CASE("random requests keep the invariants, and every grant is reported") {
    constexpr Owner kOwners = 6;
    constexpr std::uint64_t kKeys = 3;
    Random random(1);
    Locker locks;
    std::set<Owner> waiting;
    for (int step = 0; step < 5000; ++step) {
        const Owner owner = random.between(0, kOwners - 1);
        locks.granted.clear();
        if (random.chance(1, 3)) {
            const Sequence from =
                random.chance(1, 2) ? LockTable::kFirst : locks.sequence - random.between(0, 9);
            (void)locks.release(owner, from);
            if (locks.table.blockers(owner, 1).empty()) waiting.erase(owner);
        } else {
            const auto queueing = static_cast<Queueing>(random.below(3));
            const auto mode = static_cast<Mode>(random.below(kModeCount));
            if (waiting.contains(owner) && queueing == Queueing::kNone) continue;
            const bool is_held = locks.take(owner, mode, random.below(kKeys), queueing);
            if (!is_held && queueing != Queueing::kNone) waiting.insert(owner);
            if (is_held && locks.table.blockers(owner, 1).empty()) waiting.erase(owner);
        }
        for (const Owner granted : locks.granted) waiting.erase(granted);
        check_invariants(locks.table, waiting, kOwners, kKeys);
    }
    for (Owner owner = 0; owner < kOwners; ++owner) (void)locks.release(owner);
    CHECK(locks.table.held_count() == 0);
}

}  // namespace
}  // namespace dlog::locking
