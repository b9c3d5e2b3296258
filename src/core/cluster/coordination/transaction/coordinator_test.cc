#include "coordination/transaction/coordinator.h"

#include <doctest/doctest.h>

#include <string>

#include "coordination/transaction/harness.h"

namespace dlog::coordination::transaction::test {
namespace {

const Partitions kOrders{{{"orders"}, {0, 1}}};
constexpr Producer kNobody{.id = ProducerId(77), .epoch = ProducerEpoch(0)};

Producer raised(Producer producer, std::int16_t by = 1) {
    return {.id = producer.id,
            .epoch = ProducerEpoch(static_cast<std::int16_t>(producer.epoch.value + by))};
}

TEST_CASE("a transaction is committed once all of its partitions have the marker") {
    World world;
    const Outcome started = world.start("t");
    REQUIRE(started.error == ErrorCode::kNone);
    CHECK(started.producer == Producer{.id = ProducerId(1000), .epoch = ProducerEpoch(0)});
    CHECK(world.state("t") == "Empty");
    CHECK(world.add("t", started.producer, kOrders) == ErrorCode::kNone);
    CHECK(world.state("t") == "Ongoing");
    const Outcome ended = world.end("t", started.producer, true);
    CHECK(ended.error == ErrorCode::kNone);
    CHECK(ended.producer == raised(started.producer));
    CHECK(world.state("t") == "PrepareCommit");
    REQUIRE(world.ended.size() == 1);
    CHECK(world.ended[0].is_commit);
    CHECK(world.ended[0].producer == ended.producer);
    CHECK(world.ended[0].partitions == kOrders);
    // The next transaction has to wait for the markers of this one.
    CHECK(world.add("t", ended.producer, kOrders) == ErrorCode::kConcurrentTransactions);
    CHECK(world.start("t").error == ErrorCode::kConcurrentTransactions);
    world.mark_all();
    CHECK(world.state("t") == "CompleteCommit");
    CHECK(world.add("t", ended.producer, kOrders) == ErrorCode::kNone);
    CHECK(world.coordinator->counts().committed == 1);
}

TEST_CASE("a staged transaction keeps its commit timestamp, also after a failover") {
    for (const bool commits : {true, false}) {
        World world;
        const Producer producer = world.start("t").producer;
        REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
        const End stage{.transactional_id = "t",
                        .producer = producer,
                        .is_commit = true,
                        .client_version = kEpochBumpVersion,
                        .batches_until = HybridTime(5),
                        .only_stages = true};
        world.hybrid = HybridTime(10);
        CHECK(world.ask<Outcome>(stage).commit_time == HybridTime(10));
        world.restart();
        world.hybrid = HybridTime(20);
        CHECK(world.ask<Outcome>(stage).commit_time == HybridTime(10));
        CHECK(world.state("t") == "Ongoing");
        CHECK(world.coordinator->find_unfinished(producer.id)->is_staged());
        // A new epoch aborts the transaction.
        (void)(commits ? world.end("t", producer, true) : world.start("t"));
        REQUIRE(world.ended.size() == 1);
        CHECK(world.ended[0].commit_time == HybridTime(commits ? 10 : 0));
    }
}

TEST_CASE("a request that comes too early is answered as soon as the markers are written") {
    World world;
    const Producer producer = world.start("t").producer;
    REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
    const Producer next = world.end("t", producer, true).producer;
    const auto wait = [&](Ticket ticket, Input input) {
        std::visit(
            [&](auto& one) {
                if constexpr (requires { one.ticket; }) one.ticket = ticket;
            },
            input);
        world.step(input);
        CHECK(!world.reply);
    };
    const std::string_view id = "t";
    wait(11, Add{.transactional_id = id, .producer = next, .partitions = kOrders});
    wait(12, Verify{.transactional_id = id, .producer = next, .partitions = kOrders});
    wait(13, Start{.transactional_id = id, .timeout_ms = kMinute});
    wait(14, End{.transactional_id = id,
                 .producer = next,
                 .is_commit = true,
                 .client_version = kEpochBumpVersion});
    world.replies.clear();
    const std::size_t written = world.log.size();
    world.mark_all();
    REQUIRE(world.replies.size() == 3);
    CHECK(world.replies[1].ticket == 11);
    CHECK(std::get<Outcome>(world.replies[1].message).error == ErrorCode::kNone);
    CHECK(world.replies[2].ticket == 12);
    CHECK(std::get<Verified>(world.replies[2].message).missing.empty());
    // One write holds three records: completion, the next transaction, and its abort by a new
    // producer.
    CHECK(world.log.size() == written + 3);
    CHECK(world.state("t") == "PrepareAbort");
    world.replies.clear();
    world.mark_all();
    REQUIRE(world.replies.size() == 3);
    CHECK(world.replies[1].ticket == 13);
    CHECK(std::get<Outcome>(world.replies[1].message).producer.epoch > next.epoch);
    CHECK(world.replies[2].ticket == 14);
    CHECK(std::get<Outcome>(world.replies[2].message).error == ErrorCode::kProducerFenced);
}

TEST_CASE("requests that do not fit the transaction get Kafka's error each") {
    World world;
    const Producer producer = world.start("t").producer;
    const auto add = [&](std::string_view id, Producer who) { return world.add(id, who, kOrders); };
    const auto end = [&](std::string_view id, Producer who, bool is_commit, std::int16_t version) {
        return world.end(id, who, is_commit, version).error;
    };
    const auto start = [&](std::string_view id, std::int32_t timeout_ms) {
        return world.start(id, {}, timeout_ms).error;
    };
    using enum ErrorCode;
    CHECK(start("", kMinute) == kInvalidRequest);
    CHECK(start("t", 0) == kInvalidTransactionTimeout);
    CHECK(start("t", -1) == kInvalidTransactionTimeout);
    CHECK(start("t", 900'001) == kInvalidTransactionTimeout);
    CHECK(start("t", INT32_MAX) == kInvalidTransactionTimeout);
    CHECK(add("", producer) == kInvalidRequest);
    CHECK(add("unknown", producer) == kInvalidProducerIdMapping);
    CHECK(add("t", kNobody) == kInvalidProducerIdMapping);
    CHECK(add("t", raised(producer)) == kProducerFenced);
    CHECK(add("t", raised(producer, -1)) == kProducerFenced);
    for (const std::int16_t version : {0, 2}) {
        CAPTURE(version);
        CHECK(end("", producer, true, version) == kInvalidRequest);
        CHECK(end("unknown", producer, true, version) == kInvalidProducerIdMapping);
        CHECK(end("t", kNobody, true, version) == kInvalidProducerIdMapping);
        CHECK(end("t", raised(producer), true, version) == kProducerFenced);
        CHECK(end("t", producer, true, version) == kInvalidTxnState);
    }
    CHECK(end("t", producer, false, 0) == kInvalidTxnState);
    // With KIP-890 a transaction without partitions may be aborted.
    CHECK(end("t", producer, false, 2) == kNone);
}

TEST_CASE("a partition's leader is told whether a transaction has the partition") {
    World world;
    const Producer producer = world.start("t").producer;
    const auto verify = [&](std::string_view id, Producer who, const Partitions& partitions) {
        return world.ask<Verified>(
            Verify{.transactional_id = id, .producer = who, .partitions = partitions});
    };
    REQUIRE(world.add("t", producer, {{{"orders"}, {0}}}) == ErrorCode::kNone);
    CHECK(verify("t", producer, {{{"orders"}, {0}}}).missing.empty());
    CHECK(verify("t", producer, {{{"orders"}, {0, 1}}, {{"other"}, {0}}}).missing ==
          Partitions{{{"orders"}, {1}}, {{"other"}, {0}}});
    CHECK(verify("t", raised(producer), kOrders).error == ErrorCode::kProducerFenced);
    CHECK(verify("t", kNobody, kOrders).error == ErrorCode::kInvalidProducerIdMapping);
    CHECK(verify("unknown", producer, kOrders).error == ErrorCode::kInvalidProducerIdMapping);
    REQUIRE(world.end("t", producer, true).error == ErrorCode::kNone);
    CHECK(verify("t", raised(producer), kOrders).error == ErrorCode::kConcurrentTransactions);
}

TEST_CASE("the end of a transaction may be asked for again") {
    for (const std::int16_t version : {0, 2}) {
        CAPTURE(version);
        World world;
        const Producer producer = world.start("t").producer;
        REQUIRE(world.add("t", producer, kOrders, version) == ErrorCode::kNone);
        const Outcome first = world.end("t", producer, true, version);
        CHECK(world.end("t", producer, true, version).error == ErrorCode::kConcurrentTransactions);
        CHECK(world.end("t", producer, false, version).error == ErrorCode::kConcurrentTransactions);
        world.mark_all();
        const Outcome again = world.end("t", producer, true, version);
        CHECK(again.error == ErrorCode::kNone);
        CHECK(again.producer == first.producer);
        CHECK(world.end("t", producer, false, version).error == ErrorCode::kInvalidTxnState);
    }
}

TEST_CASE("a producer that begins fences the one before and aborts its transaction") {
    World world;
    const Producer zombie = world.start("t").producer;
    REQUIRE(world.add("t", zombie, kOrders) == ErrorCode::kNone);
    CHECK(world.start("t").error == ErrorCode::kConcurrentTransactions);
    REQUIRE(world.ended.size() == 1);
    CHECK(!world.ended[0].is_commit);
    CHECK(world.ended[0].producer.epoch > zombie.epoch);
    CHECK(world.end("t", zombie, true).error == ErrorCode::kConcurrentTransactions);
    world.mark_all();
    const Outcome next = world.start("t");
    REQUIRE(next.error == ErrorCode::kNone);
    CHECK(next.producer.id == zombie.id);
    CHECK(next.producer.epoch > zombie.epoch);
    CHECK(world.add("t", zombie, kOrders) == ErrorCode::kProducerFenced);
    CHECK(world.end("t", zombie, true).error == ErrorCode::kProducerFenced);
    CHECK(world.start("t", zombie).error == ErrorCode::kProducerFenced);
}

TEST_CASE("a producer goes on after an error, and may ask twice (KIP-360)") {
    World world;
    const Producer first = world.start("t").producer;
    const Outcome second = world.start("t", first);
    CHECK(second.producer == raised(first));
    CHECK(world.start("t", first).producer == second.producer);
    CHECK(world.start("t", kNobody).error == ErrorCode::kProducerFenced);
    // Another producer starts, so the last epoch is no longer accepted.
    CHECK(world.start("t").producer == raised(second.producer));
    CHECK(world.start("t", second.producer).error == ErrorCode::kProducerFenced);
}

TEST_CASE("a transaction that takes too long is aborted and its producer fenced") {
    World world;
    const Producer producer = world.start("t", {}, 30'000).producer;
    REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
    world.advance(seconds(29));
    CHECK(world.state("t") == "Ongoing");
    world.advance(seconds(12));
    CHECK(world.state("t") == "PrepareAbort");
    CHECK(world.coordinator->counts().timed_out == 1);
    world.mark_all();
    CHECK(world.state("t") == "CompleteAbort");
    CHECK(world.end("t", producer, true).error == ErrorCode::kProducerFenced);
    CHECK(world.add("t", producer, kOrders) == ErrorCode::kProducerFenced);
}

TEST_CASE("an id that is not used is forgotten") {
    World world;
    const Producer producer = world.start("idle").producer;
    const Producer busy = world.start("busy").producer;
    REQUIRE(world.add("busy", busy, kOrders) == ErrorCode::kNone);
    world.advance(seconds(604'800 + 2 * 3'600));
    CHECK(world.coordinator->counts().ids == 1);
    CHECK(world.add("idle", producer, kOrders) == ErrorCode::kInvalidProducerIdMapping);
    CHECK(world.end("idle", producer, true).error == ErrorCode::kInvalidProducerIdMapping);
    // It timed out, and waits for its markers.
    CHECK(world.state("busy") == "PrepareAbort");
    world.restart();
    CHECK(world.coordinator->counts().ids == 1);
}

TEST_CASE("a coordinator goes on from the log of the one before") {
    World world;
    const Producer open = world.start("open").producer;
    const Producer ending = world.start("ending").producer;
    REQUIRE(world.add("open", open, kOrders) == ErrorCode::kNone);
    REQUIRE(world.add("ending", ending, kOrders) == ErrorCode::kNone);
    REQUIRE(world.end("ending", ending, true).error == ErrorCode::kNone);
    const Ended lost = world.ended.at(0);
    world.restart();
    REQUIRE(world.ended.size() == 1);
    CHECK(world.ended[0].producer == lost.producer);
    CHECK(world.ended[0].is_commit);
    CHECK(world.ended[0].partitions == kOrders);
    world.mark_all();
    CHECK(world.state("ending") == "CompleteCommit");
    CHECK(world.coordinator->counts().open == 1);
    CHECK(world.end("open", open, false).error == ErrorCode::kNone);
    CHECK(world.ended.at(0).partitions == kOrders);
}

TEST_CASE("a producer whose epochs are used up goes on with another id") {
    World world;
    Producer producer = world.start("t").producer;
    while (!is_exhausted(producer.epoch)) {
        const Outcome ended = world.end("t", producer, false);
        REQUIRE(ended.error == ErrorCode::kNone);
        producer = ended.producer;
        world.mark_all();
    }
    SUBCASE("at the end of a transaction") {
        REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
        const Outcome ended = world.end("t", producer, true);
        CHECK(ended.producer.id != producer.id);
        CHECK(ended.producer.epoch == ProducerEpoch(0));
        CHECK(world.add("t", ended.producer, kOrders) == ErrorCode::kConcurrentTransactions);
        CHECK(world.end("t", ended.producer, false).error == ErrorCode::kConcurrentTransactions);
        CHECK(world.ended.at(0).producer ==
              Producer{.id = producer.id, .epoch = ProducerEpoch(INT16_MAX)});
        world.restart();
        world.mark_all();
        CHECK(world.end("t", producer, true).producer == ended.producer);
        CHECK(world.add("t", ended.producer, kOrders) == ErrorCode::kNone);
    }
    SUBCASE("when it begins anew") {
        const Outcome next = world.start("t", producer);
        CHECK(next.producer.id != producer.id);
        CHECK(next.producer.epoch == ProducerEpoch(0));
        CHECK(world.start("t", producer).producer == next.producer);
    }
    SUBCASE("when another one fences it") {
        REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
        CHECK(world.start("t").error == ErrorCode::kConcurrentTransactions);
        world.mark_all();
        CHECK(world.start("t").producer.id != producer.id);
    }
}

TEST_CASE("a transaction has no more partitions than its record may") {
    World world;
    world.record_bytes_max = 1'000;
    world.restart();
    const Producer producer = world.start("t").producer;
    Partitions many;
    for (std::int32_t i = 0; i < 500; ++i) many[{"orders"}].insert(i);
    CHECK(world.add("t", producer, many) == ErrorCode::kUnknownServerError);
    CHECK(world.add("t", producer, kOrders) == ErrorCode::kNone);
}

TEST_CASE("transactions are listed by state, producer, duration and name") {
    World world;
    const Producer open = world.start("orders-1").producer;
    const Producer idle = world.start("orders-2").producer;
    REQUIRE(world.add("orders-1", open, kOrders) == ErrorCode::kNone);
    world.advance(seconds(5));
    const auto list = [&](protocol::ListTransactionsRequest request) {
        std::string names;
        const auto listed = world.ask<protocol::ListTransactionsResponse>(List{.request = request});
        for (const auto& one : listed.transaction_states) names += one.transactional_id + " ";
        for (const auto& name : listed.unknown_state_filters) names += "?" + name;
        if (listed.error_code != ErrorCode::kNone) names += "error";
        return names;
    };
    CHECK(list({}) == "orders-1 orders-2 ");
    CHECK(list({.state_filters = {"Ongoing"}}) == "orders-1 ");
    CHECK(list({.state_filters = {"Fine"}}) == "?Fine");
    CHECK(list({.producer_id_filters = {idle.id.value}}) == "orders-2 ");
    CHECK(list({.duration_filter = 4'000, .transactional_id_pattern = "orders-1"}) == "orders-1 ");
    CHECK(list({.state_filters = {"Ongoing"}, .duration_filter = 6'000}).empty());
    CHECK(list({.transactional_id_pattern = ".*-2"}) == "orders-2 ");
    CHECK(list({.transactional_id_pattern = "orders"}).empty());
    CHECK(list({.transactional_id_pattern = "("}) == "error");
}

TEST_CASE(
    "a commit needs its batches' timestamps, and a new coordinator keeps the commit timestamp") {
    World world;
    world.hybrid = HybridTime(500);
    const Producer producer = world.start("t").producer;
    REQUIRE(world.add("t", producer, kOrders) == ErrorCode::kNone);
    End end{.transactional_id = "t",
            .producer = producer,
            .is_commit = true,
            .client_version = kEpochBumpVersion};
    CHECK(world.ask<WantsBatchTimes>(end).partitions == kOrders);
    CHECK(world.state("t") == "Ongoing");
    end.batches_until = HybridTime(499);
    CHECK(world.ask<Outcome>(end).commit_time == HybridTime(500));
    world.hybrid = HybridTime(900);
    world.restart();
    REQUIRE(world.ended.size() == 1);
    CHECK(world.ended[0].commit_time == HybridTime(500));
    world.mark_all();
    REQUIRE(world.add("t", raised(producer), kOrders) == ErrorCode::kNone);
    CHECK(world.end("t", raised(producer), false).error == ErrorCode::kNone);
    CHECK(world.ended.at(0).commit_time == HybridTime{});
}

}  // namespace
}  // namespace dlog::coordination::transaction::test
