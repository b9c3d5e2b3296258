#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/testing_deadline.h"
#include "dlog/client.h"
#include "port/clock.h"
#include "sdk/testing_broker.h"

namespace dlog {
namespace {

using Asked = std::vector<std::string>;

struct TransactionSetup : RunningBroker {
    TransactionSetup() : RunningBroker(1) {}

    Client connect() {
        auto client = RunningBroker::connect();
        REQUIRE(client);
        return *std::move(client);
    }
    /// Returns the requests sent to the transaction coordinator.
    Asked asked() {
        Asked asked;
        on_broker([&] { asked = broker.transactions.asked; });
        return asked;
    }
};

TEST_CASE("one call writes a record in a transaction of its own") {
    TransactionSetup setup;
    Client client = setup.connect();
    CHECK(client.produce_transactional("orders", "user:123", "User signed up"));
    CHECK(client.produce_transactional("orders", nullptr, "User left"));
    CHECK(setup.asked() == Asked{"init", "add orders 0", "commit", "add orders 0", "commit"});
}

TEST_CASE("records are taken between begin and the end, and the refusal says so") {
    TransactionSetup setup;
    Client client = setup.connect();
    auto producer = client.transactional_producer("billing");
    REQUIRE(producer);
    const auto early = producer->send({.topic = "orders", .value = "early"});
    REQUIRE_FALSE(early);
    CHECK(early.error().text.view() == "no transaction is open; call begin first");
    CHECK_FALSE(producer->commit());
    REQUIRE(producer->begin());
    CHECK_FALSE(producer->begin());
    CHECK(producer->send({.topic = "orders", .value = "paid"}));
    CHECK(producer->commit());
    CHECK_FALSE(producer->send({.topic = "orders", .value = "late"}));
    CHECK(setup.asked() == Asked{"init", "add orders 0", "commit"});
}

TEST_CASE("an error says that the transaction is to be aborted, and the next one succeeds") {
    TransactionSetup setup;
    Client client = setup.connect();
    auto producer = client.transactional_producer("billing");
    REQUIRE(producer);
    setup.on_broker([&] {
        setup.broker.produce_faults.push_back({.code = protocol::ErrorCode::kMessageTooLarge});
    });
    REQUIRE(producer->begin());
    CHECK(producer->send({.topic = "orders", .value = "large"}));
    const auto committed = producer->commit();
    REQUIRE_FALSE(committed);
    CHECK(committed.error().needs_abort);
    CHECK_FALSE(committed.error().is_fatal);
    CHECK_FALSE(committed.error().is_retriable);
    CHECK_FALSE(producer->send({.topic = "orders", .value = "more"}));
    CHECK(producer->abort());
    REQUIRE(producer->begin());
    CHECK(producer->send({.topic = "orders", .value = "small"}));
    CHECK(producer->commit());
}

TEST_CASE("a producer that is destroyed aborts its open transaction") {
    TransactionSetup setup;
    Client client = setup.connect();
    {
        auto producer = client.transactional_producer("billing");
        REQUIRE(producer);
        REQUIRE(producer->begin());
        CHECK(producer->send({.topic = "orders", .value = "forgotten"}));
        CHECK(producer->flush(TimeSpan::milliseconds(kTestDeadlineMs)));
    }
    CHECK(setup.asked() == Asked{"init", "add orders 0", "abort"});
}

TEST_CASE("a producer whose name another has taken is closed for good") {
    TransactionSetup setup;
    Client client = setup.connect();
    auto producer = client.transactional_producer("billing");
    REQUIRE(producer);
    setup.on_broker([&] {
        setup.broker.transactions.faults["commit"].push_back(
            {.code = protocol::ErrorCode::kProducerFenced});
    });
    REQUIRE(producer->begin());
    CHECK(producer->send({.topic = "orders", .value = "paid"}));
    const auto committed = producer->commit();
    REQUIRE_FALSE(committed);
    CHECK(committed.error().is_fatal);
    CHECK_FALSE(producer->begin());
}

}  // namespace
}  // namespace dlog
