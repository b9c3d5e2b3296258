#include <doctest/doctest.h>

#include <string>

#include "coordination/transaction/harness.h"
#include "coordination/transaction/owner.h"

namespace dlog::coordination::transaction::test {
namespace {

constexpr Owner kOwner{.node = NodeId(2), .incarnation = 7};

/// A coordinator with one open transaction of node 2, which is up.
struct Owned : World {
    explicit Owned(std::string name = sql_id(kOwner, 1)) : id(std::move(name)) {
        tick.detection_timeout = seconds(2);
        node() = {.liveness = Liveness::kUp, .incarnation = kOwner.incarnation};
        open();
    }
    NodeReport& node() { return tick.nodes[kOwner.node]; }
    void open() {
        producer = start(id).producer;
        REQUIRE(add(id, producer, {{{"orders"}, {0}}}) == ErrorCode::kNone);
    }
    std::string state_after(Duration span) {
        advance(span);
        return state(id);
    }

    const std::string id;
    Producer producer;
};

TEST_CASE("an SQL id names its owner") {
    CHECK(sql_id(kOwner, 3) == "dlog-sql-2-7-3");
    CHECK(owner_of("dlog-sql-2-7-3") == kOwner);
    CHECK(!owner_of("dlog-sql-2-3"));
    for (const char* other : {"orders-2-3", "dlog-sql-", "dlog-sql-2", "dlog-sql-2-", "dlog-sql--2",
                              "dlog-sql-2--3", "dlog-sql-2-7-3-1", "dlog-sql-x-7-3"}) {
        CHECK_MESSAGE(!owner_of(other), other);
    }
}

TEST_CASE("the transaction of a node that is down is aborted, and can no longer commit") {
    Owned world;
    CHECK(world.state_after(seconds(5)) == "Ongoing");
    world.node().liveness = Liveness::kDown;
    CHECK(world.state_after(kOwnerCheckInterval) == "PrepareAbort");
    CHECK(world.ended.at(0).is_orphaned);
    world.mark_all();
    CHECK(world.coordinator->counts().orphaned == 1);
    // The suspicion was false.
    world.node().liveness = Liveness::kUp;
    CHECK(world.add(world.id, world.producer, {{{"orders"}, {1}}}) == ErrorCode::kProducerFenced);
    CHECK(world.end(world.id, world.producer, true).error == ErrorCode::kProducerFenced);
    world.open();
    CHECK(world.end(world.id, world.producer, true).error == ErrorCode::kNone);
}

TEST_CASE("an SQL transaction times out only after its last write, unlike a Kafka client's") {
    Owned sql;
    Owned kafka("orders");
    for (Owned* const world : {&sql, &kafka}) {
        world->advance(seconds(50));
        REQUIRE(world->add(world->id, world->producer, {{{"orders"}, {0}}}) == ErrorCode::kNone);
    }
    CHECK(kafka.state_after(seconds(50)) == "PrepareAbort");
    CHECK(sql.state_after(seconds(50)) == "Ongoing");
    // A new coordinator does not know the time of the last write.
    sql.restart();
    CHECK(sql.state_after(seconds(50)) == "Ongoing");
    CHECK(sql.state_after(seconds(30)) == "PrepareAbort");
}

TEST_CASE("Resolve aborts an open transaction, and reports a commit while its id is pinned") {
    Owned world;
    const auto resolve = [&](Producer producer) {
        return world.ask<Outcome>(Resolve{.transactional_id = world.id, .producer = producer})
            .commit_time;
    };
    const Producer first = world.producer;
    CHECK(resolve(first) == HybridTime{});
    world.mark_all();
    CHECK(world.end(world.id, first, true).error == ErrorCode::kProducerFenced);
    world.open();
    // A late Resolve neither aborts the next transaction, nor reports its outcome.
    CHECK(resolve(first) == HybridTime{});
    world.hybrid = HybridTime(500);
    REQUIRE(world
                .ask<Outcome>(End{.transactional_id = world.id,
                                  .producer = world.producer,
                                  .is_commit = true,
                                  .client_version = kEpochBumpVersion,
                                  .batches_until = HybridTime(1)})
                .error == ErrorCode::kNone);
    CHECK(resolve(world.producer) == HybridTime(500));
    CHECK(resolve(first) == HybridTime{});
    world.mark_all();
    world.tick.pinned_ids = {world.id};
    ++world.node().incarnation;
    world.restart();
    world.advance(world.settings.id_expiration * 2);
    CHECK(resolve(world.producer) == HybridTime(500));
    world.tick.pinned_ids.clear();
    world.advance(world.settings.id_expiration);
    CHECK(resolve(world.producer) == HybridTime{});
}

TEST_CASE("a transaction that begins while its node is suspected has a short time to commit") {
    Owned world;
    world.node().liveness = Liveness::kDown;
    CHECK(world.state_after(kSuspectGrace - kOwnerCheckInterval) == "Ongoing");
    CHECK(world.end(world.id, world.producer, true).error == ErrorCode::kNone);
    CHECK(world.state_after(seconds(5)) == "PrepareCommit");
    world.mark_all();
    world.open();
    CHECK(world.state_after(kSuspectGrace) == "PrepareAbort");
}

TEST_CASE("a restart aborts the transactions of the earlier process only, and frees its ids") {
    Owned world;
    const std::string next = sql_id({.node = kOwner.node, .incarnation = 8}, 1);
    REQUIRE(world.add(next, world.start(next).producer, {{{"orders"}, {0}}}) == ErrorCode::kNone);
    world.node().incarnation = 8;
    CHECK(world.state_after(kOwnerCheckInterval) == "PrepareAbort");
    CHECK(world.state(next) == "Ongoing");
    world.mark_all();
    world.advance(world.settings.expiration_check_interval);
    CHECK(world.coordinator->counts().ids == 1);
    world.restart();
    CHECK(world.coordinator->counts().ids == 1);
}

TEST_CASE("a new coordinator aborts at once, unless it has not yet heard from the node") {
    Owned world;
    world.restart();
    SUBCASE("down") {
        world.node().liveness = Liveness::kDown;
        CHECK(world.state_after(milliseconds(1)) == "PrepareAbort");
    }
    SUBCASE("unknown, then up") {
        world.node().liveness = Liveness::kUnknown;
        CHECK(world.state_after(seconds(1)) == "Ongoing");
        world.node().liveness = Liveness::kUp;
        CHECK(world.state_after(seconds(5)) == "Ongoing");
    }
    SUBCASE("not a member") {
        world.tick.nodes.clear();
        CHECK(world.state_after(seconds(1)) == "Ongoing");
        CHECK(world.state_after(seconds(1)) == "PrepareAbort");
    }
}

TEST_CASE("a coordinator checks no owners while no SQL transaction is open") {
    Owned world;
    CHECK(world.end(world.id, world.producer, true).error == ErrorCode::kNone);
    world.mark_all();
    REQUIRE(world.add("t", world.start("t").producer, {{{"orders"}, {0}}}) == ErrorCode::kNone);
    world.tick.nodes.clear();
    world.advance(seconds(3));
    CHECK(world.state("t") == "Ongoing");
    CHECK(world.wake_at > world.instant + seconds(1));
}

}  // namespace
}  // namespace dlog::coordination::transaction::test
