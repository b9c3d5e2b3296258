#include "client/authentication.h"

#include <doctest/doctest.h>

#include <string>

#include "client/cluster.h"
#include "client/fake_broker.h"
#include "client/producer/producer.h"
#include "port/clock.h"
#include "sasl/testing_users.h"
#include "sim/world.h"

namespace dlog::client {
namespace {

using sasl::Mechanism;
using test::FakeBroker;

AuthenticatorPtr sign_in_as(const std::string& user, const std::string& password,
                            Mechanism mechanism = Mechanism::kScramSha256) {
    return std::make_shared<Authenticator>(Authenticator{
        .mechanism = mechanism, .user = user, .secret = [password] { return password; }});
}

/// Counts what was written.
struct Written final : DeliveryListener {
    void delivered(const Delivery& delivery) override {
        (delivery.error == nullptr ? written : failed) += delivery.tags.size();
    }
    std::size_t written = 0;
    std::size_t failed = 0;
};

struct Run {
    AuthenticatorPtr sign_in;
    int records = 1;
    Written outcome;
    std::string error;
    bool is_done = false;
};

port::Task<void> sign_in_and_produce(port::Ports& ports, Run& run) {
    co_await port::sleep_for(ports.clock, milliseconds(10));  // until the broker listens
    Cluster cluster(ports, {.bootstrap = {{"broker", 9092}},
                            .connection = {.sign_in = run.sign_in},
                            .request_timeout = seconds(5)});
    const auto connection = co_await cluster.any_connection();
    if (connection) {
        Producer producer(cluster, {.linger = milliseconds(1)}, run.outcome);
        producer.start();
        for (int index = 0; index < run.records; ++index) {
            const auto sent = co_await producer.send(
                {.topic = "orders", .partition = 0, .value = as_bytes("value")});
            if (!sent) run.error = sent.error().text();
            co_await port::sleep_for(ports.clock, milliseconds(10));
        }
        co_await producer.flush();
        co_await producer.close();
    } else {
        run.error = connection.error().text();
    }
    cluster.close();
    run.is_done = true;
}

/// Runs a client that authenticates and writes to a broker that requires SASL.
struct AuthSetup {
    AuthSetup() {
        users.add(sasl::ScramMechanism::kSha256, "ann", "sesame");
        broker.sign_in.users = &users;
        broker.topics["orders"].resize(1);
        broker.start();
    }
    void run(Run& run) {
        port::Ports& ports = world.add_host("client").ports();
        ports.spawn.spawn(sign_in_and_produce(ports, run));
        REQUIRE(world.run_until([&] { return run.is_done; }, seconds(600)));
    }
    sim::World world{1};
    sasl::testing::FewUsers users;
    FakeBroker broker{world.add_host("broker").ports()};
};

TEST_CASE("a client signs in before it asks for anything") {
    AuthSetup setup;
    Run run{.sign_in = sign_in_as("ann", "sesame")};
    setup.run(run);
    CHECK(run.error == "");
    CHECK(run.outcome.written == 1);
}

TEST_CASE("a client that is refused says so in one sentence") {
    const std::pair<AuthenticatorPtr, std::string> refused[] = {
        {sign_in_as("ann", "Sesame"),
         "broker:9092 rejected the user name or the password "
         "(\"The user name or the password is wrong.\")"},
        {sign_in_as("ann", "sesame", Mechanism::kPlain),
         "broker:9092 does not support SASL mechanism PLAIN; it supports SCRAM-SHA-256"},
        {std::make_shared<Authenticator>(Authenticator{
             .secret = [] { return std::unexpected<std::string>("the file is gone"); }}),
         "the file is gone"},
    };
    for (const auto& [how, problem] : refused) {
        AuthSetup setup;
        Run run{.sign_in = how};
        setup.run(run);
        CHECK(run.error == problem);
    }
}

TEST_CASE("a broker that asks for no sign-in is named") {
    AuthSetup setup;
    setup.broker.sign_in.users = nullptr;
    Run run{.sign_in = sign_in_as("ann", "sesame")};
    setup.run(run);
    CHECK(run.error == "broker:9092 does not use SASL on this port");
}

TEST_CASE("a client that does not sign in hears that it may have to") {
    AuthSetup setup;
    Run run{.sign_in = nullptr};
    setup.run(run);
    CHECK(run.error.contains("this happens if the broker requires authentication"));
    CHECK(run.outcome.written == 0);
}

TEST_CASE("a client signs in again while it writes, and nothing is lost") {
    AuthSetup setup;
    setup.broker.sign_in.session_lifetime_ms = 500;
    Run run{.sign_in = sign_in_as("ann", "sesame"), .records = 300};
    setup.run(run);
    CHECK(run.error == "");
    CHECK(run.outcome.written == 300);
    CHECK(run.outcome.failed == 0);
    CHECK(setup.broker.sign_in.sign_ins >= 6);
    CHECK(setup.broker.topics["orders"][0].next_offset == 300);
}

}  // namespace
}  // namespace dlog::client
