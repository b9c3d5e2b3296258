#include "client/producer/transactions.h"

#include <doctest/doctest.h>

#include <functional>

#include "client/fake_broker.h"
#include "client/producer/producer.h"
#include "port/clock.h"
#include "sim/world.h"

namespace dlog::client {
namespace {

using protocol::ErrorCode;
using test::FakeBroker;
using Asked = std::vector<std::string>;

struct DeliveryCounts final : DeliveryListener {
    void delivered(const Delivery& delivery) override {
        (delivery.error == nullptr ? written : failed) += delivery.tags.size();
    }
    std::size_t written = 0;
    std::size_t failed = 0;
};

/// A test's script for a producer that has its transactional id.
struct Scene {
    port::Ports& ports;
    Producer& producer;
    Transactions& transactions;
    DeliveryCounts& outcomes;

    [[nodiscard]] Instant soon() const { return ports.clock.now() + seconds(20); }
    port::Task<Result<void>> send(std::int32_t partition) {
        static constexpr std::uint8_t kValue[] = {'v'};
        return producer.send({.topic = "orders", .partition = partition, .value = kValue});
    }
};
using Play = port::Task<void> (*)(Scene*);

port::Task<void> run(port::Ports* ports, Play play, bool* is_done) {
    Cluster cluster(*ports, {.bootstrap = {{"broker", 9092}}, .request_timeout = seconds(5)});
    DeliveryCounts outcomes;
    Producer producer(
        cluster,
        {.linger = milliseconds(1), .delivery_timeout = seconds(10), .transactional_id = "billing"},
        outcomes);
    producer.start();
    Scene scene{*ports, producer, producer.transactions(), outcomes};
    CHECK(co_await scene.transactions.initialize(scene.soon()));
    co_await play(&scene);
    co_await producer.close();
    cluster.close();
    *is_done = true;
}

/// Runs `play` against a broker that `prepare` has set up, and returns the coordinator's requests.
Asked play_with(Play play, const std::function<void(FakeBroker&)>& prepare = {}) {
    sim::World world(7, sim::Options());
    sim::Host& server = world.add_host("broker");
    sim::Host& client = world.add_host("client");
    FakeBroker broker(server.ports());
    broker.topics["orders"].resize(2);
    if (prepare) prepare(broker);
    broker.start();
    bool is_done = false;
    client.ports().spawn.spawn(run(&client.ports(), play, &is_done));
    REQUIRE(world.run_until([&] { return is_done; }, seconds(600)));
    return broker.transactions.asked;
}

TEST_CASE("records, partitions and the end reach the brokers in their order") {
    const Asked asked = play_with([](Scene* scene) -> port::Task<void> {
        CHECK(scene->transactions.begin());
        CHECK(co_await scene->send(0));
        CHECK(co_await scene->transactions.commit(scene->soon()));
        CHECK(scene->outcomes.written == 1);
        CHECK(scene->transactions.begin());
        CHECK(co_await scene->send(1));
        CHECK(co_await scene->transactions.commit(scene->soon()));
    });
    CHECK(asked == Asked{"init", "add orders 0", "commit", "add orders 1", "commit"});
}

TEST_CASE("in version 2 nothing but the end is asked of the coordinator") {
    const Asked asked = play_with(
        [](Scene* scene) -> port::Task<void> {
            for (int i = 0; i < 3; ++i) {
                CHECK(scene->transactions.begin());
                CHECK(co_await scene->send(0));
                CHECK(co_await scene->transactions.commit(scene->soon()));
            }
            CHECK(scene->outcomes.written == 3);
        },
        [](FakeBroker& broker) { broker.transactions.version = 2; });
    CHECK(asked == Asked{"init", "commit", "commit", "commit"});
}

TEST_CASE("a consumer's offsets are stored with its member id and generation (KIP-447)") {
    const Asked asked = play_with([](Scene* scene) -> port::Task<void> {
        CHECK(scene->transactions.begin());
        CHECK(co_await scene->transactions.send_offsets(
            "readers", {.member_id = "m", .generation = 4}, {{"orders", 1, Offset{9}, ""}},
            scene->soon()));
        CHECK(co_await scene->transactions.commit(scene->soon()));
    });
    CHECK(asked ==
          Asked{"init", "offsets readers", "store readers as m/4 orders 1 at 9", "commit"});
}

TEST_CASE("records that were not sent when the transaction is aborted fail") {
    const Asked asked = play_with([](Scene* scene) -> port::Task<void> {
        CHECK(scene->transactions.begin());
        CHECK(co_await scene->send(0));
        CHECK(scene->transactions.give_up());
        CHECK(co_await scene->transactions.abort(scene->soon()));
        CHECK(scene->outcomes.failed == 1);
        CHECK_FALSE(co_await scene->send(0));
        CHECK(scene->transactions.begin());
        CHECK(co_await scene->send(0));
        CHECK(co_await scene->transactions.commit(scene->soon()));
        CHECK(scene->outcomes.written == 1);
    });
    CHECK(asked == Asked{"init", "add orders 0", "commit"});
}

TEST_CASE("an end whose answer is lost is asked for again") {
    const Asked asked = play_with(
        [](Scene* scene) -> port::Task<void> {
            CHECK(scene->transactions.begin());
            CHECK(co_await scene->send(0));
            CHECK(co_await scene->transactions.commit(scene->soon()));
        },
        [](FakeBroker& broker) {
            broker.transactions.faults["add"] = {{ErrorCode::kConcurrentTransactions},
                                                 {ErrorCode::kCoordinatorLoadInProgress}};
            broker.transactions.faults["commit"] = {{.drops_connection = true}};
        });
    CHECK(asked ==
          Asked{"init", "add orders 0", "add orders 0", "add orders 0", "commit", "commit"});
}

TEST_CASE("after a batch that was refused the producer aborts, takes a new epoch and goes on") {
    const Asked asked = play_with(
        [](Scene* scene) -> port::Task<void> {
            CHECK(scene->transactions.begin());
            CHECK(co_await scene->send(0));
            const auto committed = co_await scene->transactions.commit(scene->soon());
            REQUIRE_FALSE(committed);
            CHECK(committed.error().code == ErrorCode::kMessageTooLarge);
            CHECK(scene->transactions.state().remedy() == TransactionRemedy::kAbort);
            CHECK(co_await scene->transactions.abort(scene->soon()));
            CHECK(scene->transactions.begin());
            CHECK(co_await scene->send(0));
            CHECK(co_await scene->transactions.commit(scene->soon()));
            CHECK(scene->outcomes.written == 1);
        },
        [](FakeBroker& broker) {
            broker.produce_faults = {{.code = ErrorCode::kMessageTooLarge}};
        });
    CHECK(asked == Asked{"init", "add orders 0", "abort", "renew", "add orders 0", "commit"});
}

TEST_CASE("a producer whose name another has taken can write no more") {
    const Asked asked = play_with(
        [](Scene* scene) -> port::Task<void> {
            CHECK(scene->transactions.begin());
            CHECK(co_await scene->send(0));
            const auto committed = co_await scene->transactions.commit(scene->soon());
            REQUIRE_FALSE(committed);
            CHECK(scene->transactions.state().remedy() == TransactionRemedy::kClose);
            CHECK_FALSE(co_await scene->transactions.abort(scene->soon()));
            CHECK_FALSE(scene->transactions.begin());
        },
        [](FakeBroker& broker) {
            broker.transactions.faults["add"] = {{ErrorCode::kProducerFenced}};
        });
    CHECK(asked == Asked{"init", "add orders 0"});
}

}  // namespace
}  // namespace dlog::client
