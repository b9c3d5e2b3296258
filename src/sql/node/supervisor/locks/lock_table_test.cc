#include "supervisor/locks/lock_table.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/random.h"
#include "supervisor/locks/lock_votes.h"

namespace dlog::supervisor {
namespace {

using contract::Lock;
using Processes = std::vector<std::int32_t>;

constexpr Lock kLock{.key = 7};
constexpr Lock kShared{.key = 7, .is_shared = true};

TEST_CASE("a lock is held until each taking of it is released") {
    LockTable table;
    table.take(1, "ann", kLock, false);
    table.take(1, "ann", kLock, true);
    CHECK(table.blockers(2, kShared) == Processes{1});
    CHECK(table.blockers(2, {.key = 7, .is_pair = true}).empty());
    CHECK(table.release(1, kLock, false));
    CHECK_FALSE(table.release(1, kLock, false));
    CHECK(table.is_in_the_way(kShared));
    table.release_all(1, true);
    CHECK(table.is_empty());
}

TEST_CASE("later readers do not overtake a writer that waits, but a holder does") {
    LockTable table;
    table.take(1, "ann", kShared, false);
    table.begin_wait(2, kLock, 1);
    CHECK(table.blockers(3, kShared) == Processes{2});
    CHECK(table.blockers(1, kLock).empty());
}

TEST_CASE("a circle of three waits is a deadlock") {
    LockTable table;
    for (const std::int32_t process : {1, 2, 3})
        table.take(process, "ann", {.key = process}, false);
    table.begin_wait(1, {.key = 2}, 1);
    table.begin_wait(2, {.key = 3}, 1);
    CHECK_FALSE(table.is_deadlocked(2));
    table.begin_wait(3, {.key = 1}, 1);
    CHECK(table.is_deadlocked(3));
}

TEST_CASE("a user who has taken all its locks leaves room for others") {
    LockTable table;
    std::int64_t key = 0;
    for (std::int32_t process = 1; process < 10; ++process) {
        for (; table.has_room(process, "ann", {.key = key}); ++key)
            table.take(process, "ann", {.key = key}, false);
    }
    CHECK(table.held().size() == LockTable::kPerUserMax);
    CHECK(table.has_room(1, "ann", {.key = 0}));
    CHECK(table.has_room(10, "bob", {.key = -1}));
    table.release_all(1, false);
    CHECK(table.has_room(9, "ann", {.key = -1}));
}

struct Voter {
    Voter(std::int64_t drawn, Instant start) : run(drawn), votes(table, start) {}
    std::int64_t run;
    std::int64_t round = 0;
    LockTable table;
    LockVotes votes;
    bool has_lock = false;  ///< The lock was granted to its session.
};

TEST_CASE("no two nodes have a lock, whatever restarts and whichever calls are lost") {
    constexpr std::size_t kNodes = 3;
    Random random(36);
    Instant now;
    std::int64_t runs = 0;
    std::vector<std::unique_ptr<Voter>> nodes;
    while (nodes.size() < kNodes) nodes.push_back(std::make_unique<Voter>(++runs, now));
    bool is_cut[kNodes][kNodes] = {};
    int wins = 0;
    int losses = 0;
    for (int step = 0; step < 20'000; ++step) {
        now = now + milliseconds(300);
        const std::size_t at = random.next() % kNodes;
        if (random.next() % 10 == 0) is_cut[at][random.next() % kNodes] = random.next() % 3 != 0;
        if (random.next() % 60 == 0) nodes[at] = std::make_unique<Voter>(++runs, now);
        for (const auto& node : nodes) {
            if (node->votes.take_lost(now).empty()) continue;
            losses += node->has_lock ? 1 : 0;
            node->has_lock = false;
            node->table.release_all(1, false);
        }
        Voter& node = *nodes[at];
        if (node.has_lock && random.next() % 30 == 0) {
            node.table.release_all(1, false);
        } else if (node.table.is_empty() && !node.votes.is_claimed(kLock, now)) {
            node.table.take(1, "ann", kLock, false);
        }
        const std::vector<Lock> claims = node.votes.begin_round(now);
        ++node.round;
        std::vector<Vote> votes;
        for (std::size_t other = 0; other < kNodes; ++other) {
            if (other != at && !is_cut[at][other])
                votes.push_back(*nodes[other]->votes.vote(node.run, node.round, claims, now));
        }
        node.votes.end_round(votes, kNodes);
        const bool has_lock = node.votes.standing(kLock) == LockVotes::Standing::kWon;
        wins += has_lock && !node.has_lock ? 1 : 0;
        node.has_lock = has_lock;
        if (!has_lock) node.table.release_all(1, false);
        REQUIRE(std::ranges::count(nodes, true, &Voter::has_lock) <= 1);
    }
    CHECK(wins > 50);
    CHECK(losses > 10);
}

TEST_CASE("a round that comes late does not take back the claims of a later one") {
    Voter node(1, {});
    CHECK(node.votes.vote(2, 5, std::vector{kLock}, {}).has_value());
    CHECK_FALSE(node.votes.vote(2, 4, {}, {}).has_value());
    CHECK(node.votes.is_claimed(kShared, {}));
    CHECK_FALSE(node.votes.is_claimed(kShared, Instant() + LockVotes::kLease));
}

}  // namespace
}  // namespace dlog::supervisor
