#include "lockmanager/advisory_table.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/random.h"
#include "lockmanager/lock_votes.h"

namespace dlog::lockmanager {
namespace {

using contract::Lock;
using Processes = std::vector<std::int32_t>;

constexpr Lock kLock{.key = 7};
constexpr Lock kShared{.key = 7, .is_shared = true};

/// Returns true if the lock is granted. Otherwise the session waits for it.
bool take(AdvisoryTable& table, std::int32_t process, Lock lock, bool is_for_transaction = false) {
    REQUIRE(table.request(process, "ann", lock, is_for_transaction, 1));
    return !table.is_waiting(process);
}

TEST_CASE("a lock is held until each taking of it is released") {
    AdvisoryTable table;
    CHECK(take(table, 1, kLock));
    CHECK(take(table, 1, kLock, true));
    CHECK(take(table, 2, {.key = 7, .is_pair = true}));
    CHECK_FALSE(take(table, 2, kShared));
    CHECK(table.waits().at(2) == Processes{1});
    CHECK(table.held().size() == 2);
    CHECK(table.release(1, kLock, false));
    CHECK_FALSE(table.release(1, kLock, false));
    CHECK(table.is_waiting(2));
    table.release_all(1, true);
    CHECK_FALSE(table.is_waiting(2));
    table.release_all(2, false);
    CHECK(table.is_empty());
}

TEST_CASE("later readers do not overtake a writer that waits, but a holder does") {
    AdvisoryTable table;
    CHECK(take(table, 1, kShared));
    CHECK_FALSE(take(table, 2, kLock));
    CHECK_FALSE(take(table, 3, kShared));
    CHECK(table.waits().at(3) == Processes{2});
    CHECK(take(table, 1, kLock));
    CHECK(table.release(1, kLock, false));
    CHECK(table.is_waiting(3));
    SUBCASE("the writer gives up") {
        CHECK(table.release(2, kLock, false));
        CHECK_FALSE(table.is_waiting(2));
    }
    SUBCASE("the reader is moved ahead") {
        table.move_ahead(3);
        CHECK(table.is_waiting(2));
    }
    CHECK(table.held() == std::vector{kShared});
    CHECK_FALSE(table.is_waiting(3));
}

TEST_CASE("a circle of three waits is a deadlock") {
    AdvisoryTable table;
    locking::WaitGraph graph;
    for (const std::int32_t process : {1, 2, 3}) CHECK(take(table, process, {.key = process}));
    for (const std::int32_t process : {1, 2, 3}) {
        CHECK(locking::resolve_cycles(graph).empty());
        CHECK_FALSE(take(table, process, {.key = process % 3 + 1}));
        graph.waits.push_back({.process = process, .start_ms = process});
        WaitReport report;
        table.add_to(report);
        for (const auto& edge : report.edges)
            graph.edges.push_back({edge.waiter, edge.sequence, edge.blocker, edge.is_holder});
    }
    CHECK(locking::resolve_cycles(graph) == std::vector<locking::Resolution>{{3, 0, {3, 1, 2}}});
}

TEST_CASE("a user who has taken all its locks leaves room for others") {
    AdvisoryTable table;
    std::int64_t key = 0;
    for (std::int32_t process = 1; process < 10; ++process) {
        while (table.request(process, "ann", {.key = key}, false, 1)) ++key;
        if (process == 1) CHECK(table.held().size() == AdvisoryTable::kPerSessionMax);
    }
    CHECK(table.held().size() == AdvisoryTable::kPerUserMax);
    CHECK_FALSE(table.holds_any(9));
    CHECK(take(table, 1, {.key = 0}));
    CHECK(table.request(10, "bob", {.key = -1}, false, 1));
    table.release_all(1, false);
    CHECK(take(table, 9, {.key = -2}));
}

TEST_CASE("a claim conflicts with holders but not with waiters, and blocks until it is dropped") {
    AdvisoryTable table;
    const auto refused = [&](std::int64_t run, std::vector<Lock> claims) {
        return table.replace_claims(run, claims);
    };
    CHECK(take(table, 1, kShared));
    CHECK_FALSE(take(table, 2, kLock));
    CHECK(refused(1, {kShared, kLock, kShared}) == Processes{1});
    table.release_all(1, false);
    CHECK(refused(1, {kLock}).empty());
    CHECK(refused(1, {kLock}).empty());
    CHECK(refused(-5, {kShared}) == Processes{0});
    CHECK(table.waits().at(2).empty());
    WaitReport report;
    table.add_to(report);
    CHECK(report.edges.empty());
    CHECK(table.held().empty());
    CHECK(refused(1, {}).empty());
    CHECK(table.held() == std::vector{kLock});
}

struct Voter {
    Voter(std::int64_t drawn, Instant start) : run(drawn), votes(table, start) {}
    std::int64_t run;
    std::int64_t round = 0;
    AdvisoryTable table;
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
        node.votes.expire(now);
        if (node.has_lock && random.next() % 30 == 0) {
            node.table.release_all(1, false);
        } else if (node.table.is_empty()) {
            take(node.table, 1, kLock);
        }
        const std::vector<Lock> claims = node.votes.begin_round(now);
        ++node.round;
        std::vector<LockVote> votes;
        for (std::size_t other = 0; other < kNodes; ++other) {
            if (other != at && !is_cut[at][other])
                votes.push_back(*nodes[other]->votes.vote(node.run, node.round, claims, now));
        }
        node.votes.end_round(votes, kNodes);
        const bool has_lock = node.votes.standing(kLock) == LockVotes::Standing::kWon;
        wins += has_lock && !node.has_lock ? 1 : 0;
        node.has_lock = has_lock;
        if (!has_lock && !node.table.is_waiting(1)) node.table.release_all(1, false);
        REQUIRE(std::ranges::count(nodes, true, &Voter::has_lock) <= 1);
    }
    CHECK(wins > 50);
    CHECK(losses > 10);
}

TEST_CASE("a round that comes late does not take back the claims of a later one") {
    Voter node(1, {});
    CHECK(node.votes.vote(2, 5, std::vector{kLock}, {}).has_value());
    CHECK_FALSE(node.votes.vote(2, 4, {}, {}).has_value());
    CHECK_FALSE(take(node.table, 1, kShared));
    node.votes.expire(Instant() + LockVotes::kLease - milliseconds(1));
    CHECK(node.table.is_waiting(1));
    node.votes.expire(Instant() + LockVotes::kLease);
    CHECK_FALSE(node.table.is_waiting(1));
}

}  // namespace
}  // namespace dlog::lockmanager
