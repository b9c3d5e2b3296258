// Tests the PostgreSQL protocol on a complete node, with a fake engine that supports a few
// statements.
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "broker/testing_sign_in.h"
#include "port/clock.h"
#include "protocol/messages/start_sql.h"
#include "sqlnode/postgres/server.h"
#include "supervisor/testing_service.h"
#include "wire/testing_client.h"

namespace dlog::broker {
namespace {

using port::Task;
using testing::Cluster;
using wire::testing::lines_of;
using wire::testing::Says;
using Lines = std::vector<std::string>;

Task<void> open(Broker* node, supervisor::Service* service,
                std::optional<port::Endpoint>* endpoint) {
    postgres::Server server(
        *service,
        node::Listener{.name = "POSTGRES", .listen = {"node", 5432}, .advertised = {"node", 5432}});
    co_await server.serve(node->cores()[0]);
    *endpoint = server.address();
}

/// The messages that a client has received.
struct Heard {
    std::vector<std::uint8_t> bytes;
    bool has_ended = false;

    /// Returns the complete messages received so far.
    [[nodiscard]] Lines lines() const {
        ByteView view(bytes);
        return lines_of(view);
    }
};

Task<void> listen_to(port::Connection* connection, Heard* heard) {
    std::vector<std::uint8_t> room(4096);
    while (true) {
        const auto count = co_await connection->read(room);
        if (!count || *count == 0) break;
        heard->bytes.insert(heard->bytes.end(), room.begin(),
                            room.begin() + static_cast<std::ptrdiff_t>(*count));
    }
    heard->has_ended = true;
}

/// The connection stays open until the simulation ends.
Task<void> connect_postgres(port::Ports* ports, port::Connection** connection,
                            port::Notifier* never) {
    const auto connected = co_await ports->net.connect({"node", 5432});
    REQUIRE(connected.has_value());
    *connection = connected->get();
    (void)co_await never->wait();
}

Task<void> write_buffer(port::Connection* connection, Buffer bytes) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(std::move(bytes));
    (void)co_await connection->write(std::move(parts));
}

struct Talk {
    Talk() {
        std::optional<port::Endpoint> endpoint;
        cluster.host.ports().spawn.spawn(open(cluster.program().node.get(), &service, &endpoint));
        REQUIRE(cluster.world.run_until([&] { return endpoint.has_value(); }, seconds(5)));
        port::Ports& ports = cluster.client.ports();
        ports.spawn.spawn(connect_postgres(&ports, &connection, &never));
        REQUIRE(cluster.world.run_until([&] { return connection != nullptr; }, seconds(5)));
    }
    void listen() { cluster.client.ports().spawn.spawn(listen_to(connection, &heard)); }
    void say(Buffer bytes) {
        cluster.client.ports().spawn.spawn(write_buffer(connection, std::move(bytes)));
        cluster.world.run_for(seconds(1));
    }
    void come_in(std::int32_t version = 3 << 16) {
        wire::Output output;
        output.begin_length();
        output.number(version);
        for (const char* const text : {"user", "ann", "application_name", "test", ""}) {
            output.c_string(text);
        }
        output.end_length();
        say(output.take());
    }

    supervisor::testing::TestService service;
    port::Notifier never;
    port::Connection* connection = nullptr;
    Heard heard;
    Cluster cluster;
};

bool has_message(const Lines& lines, const std::string& line) {
    return std::ranges::find(lines, line) != lines.end();
}

TEST_CASE("a client of PostgreSQL comes in, asks and goes") {
    Talk talk;
    talk.listen();
    talk.come_in();
    const Lines greeting = talk.heard.lines();
    CHECK(greeting.front() == "R");
    CHECK(has_message(greeting, "S application_name=test"));
    CHECK(greeting.back() == "Z I");
    CHECK(talk.service.last_caller.principal.is_anonymous());
    talk.heard.bytes.clear();
    talk.say(Says().query("SELECT series 1").take());
    CHECK(talk.heard.lines() == Lines{"T n:20", "D 0", "C SELECT 1", "Z I"});
    talk.say(Says().bare('X').take());
    CHECK(talk.heard.has_ended);
    talk.cluster.stop();
}

TEST_CASE("a client with a newer version is told which one is spoken") {
    Talk talk;
    talk.listen();
    talk.come_in((3 << 16) + 2);
    CHECK(talk.heard.lines().front() == "v");
    CHECK(talk.heard.lines().back() == "Z I");
    talk.cluster.stop();
}

TEST_CASE("a session that rests, or stops within a message, is ended after a time") {
    for (const std::string start : {"", "Q"}) {
        Talk talk;
        talk.listen();
        talk.come_in();
        if (!start.empty()) talk.say(Buffer::copy_of(as_bytes(start)));
        talk.cluster.world.run_for(seconds(start.empty() ? 3500 : 30));
        CHECK(!talk.heard.has_ended);
        talk.cluster.world.run_for(seconds(200));
        CHECK(talk.heard.has_ended);
        CHECK(talk.heard.lines().back() == "E 57P05");
    }
}

TEST_CASE("a client that says nothing, or does not take its rows, holds nothing for ever") {
    Talk silent;
    silent.cluster.world.run_for(seconds(30));
    silent.listen();
    silent.cluster.world.run_for(seconds(1));
    CHECK(silent.heard.has_ended);

    Talk deaf;
    deaf.come_in();
    deaf.say(Says().query("SELECT series 100000000").take());
    deaf.cluster.world.run_for(seconds(10));
    CHECK(deaf.service.state.open_rows == 1);
    deaf.cluster.world.run_for(seconds(700));
    CHECK(deaf.service.state.open_rows == 0);
    deaf.cluster.stop();
}

TEST_CASE("a node stops while a client reads") {
    Talk talk;
    talk.come_in();
    talk.say(Says().query("SELECT series 100000000").take());
    talk.cluster.stop();
    CHECK(talk.service.state.open_rows == 0);
}

/// Sends `bytes` on a connection that has switched to SQL. Returns all responses until the node is
/// ready for the next query or closes the connection.
Task<std::vector<std::string>> talk_sql(testing::Wire& wire, Buffer bytes) {
    CHECK(co_await testing::send_bytes(wire, std::move(bytes)));
    std::vector<std::uint8_t> heard;
    std::uint8_t room[4096];
    while (true) {
        ByteView view(heard);
        const auto lines = wire::testing::lines_of(view);
        if (!lines.empty() && lines.back().starts_with('Z')) co_return lines;
        const auto count = co_await wire.connection->read(room);
        if (!count || *count == 0) co_return lines;
        heard.insert(heard.end(), room, room + *count);
    }
}

Task<void> serve_sql(Broker* node, supervisor::Service* service, bool* is_served) {
    postgres::Server server(*service, std::nullopt);
    co_await server.serve(node->cores()[0]);
    *is_served = true;
}

TEST_CASE("a session of SQL on Kafka's port ends with the sign-in before it") {
    Cluster cluster(1, testing::asking_config(seconds(60)));
    supervisor::testing::TestService service;
    bool has_sql = false;
    cluster.host.ports().spawn.spawn(serve_sql(cluster.program().node.get(), &service, &has_sql));
    REQUIRE(cluster.world.run_until([&] { return has_sql; }, seconds(5)));
    cluster.run([](testing::Wire& wire) -> Task<void> {
        CHECK((co_await testing::sign_in(wire, "ann")).error == protocol::ErrorCode::kNone);
        const auto begun = co_await testing::call(wire, 0, protocol::StartSqlRequest());
        CHECK(begun.message.error_code == protocol::ErrorCode::kNone);
        wire::Output startup;
        startup.begin_length();
        startup.number(std::int32_t{3 << 16});
        for (const char* const text : {"user", "ann", ""}) startup.c_string(text);
        startup.end_length();
        CHECK((co_await talk_sql(wire, startup.take())).back() == "Z I");
        co_await port::sleep_for(wire.ports.clock, seconds(50));
        CHECK((co_await talk_sql(wire, Says().query("SELECT series 1").take())).back() == "Z I");
        co_await port::sleep_for(wire.ports.clock, seconds(11));
        CHECK((co_await talk_sql(wire, Says().query("SELECT series 1").take())) ==
              std::vector<std::string>{"E 28000"});
    });
    CHECK(service.last_caller.principal.name == "ann");
    cluster.stop();
}

}  // namespace
}  // namespace dlog::broker
