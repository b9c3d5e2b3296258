// Tests the console of three simulated nodes over hours of virtual time and with network faults.
#include "console/console.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"
#include "daemon/feature.h"
#include "sim/run_task.h"
#include "web/gateway.h"

namespace dlog::daemon {
namespace {

using broker::testing::host_name;
using broker::testing::Wire;
using port::Task;

constexpr std::int32_t kNodeCount = 3;

std::vector<port::Ports> ports_of(sim::Host& host) {
    return {host.ports(CoreId(0)), host.ports(CoreId(1))};
}

/// A node with an HTTP listener that allows anonymous clients.
struct NodeWithConsole final : sim::Program {
    NodeWithConsole(sim::Host& host, node::NodeConfig config)
        : broker(ports_of(host), std::move(config), daemon::add_feature_parts),
          console(*broker.cores()[0], [] { return Duration(); }),
          gateway(*broker.cores()[0], console.routes(), [this] { return is_serving; }) {
        host.ports().spawn.spawn(start());
    }

    Task<void> start() {
        const auto started = co_await broker.start();
        const auto bound = co_await gateway.start(
            {.listener = {.name = "HTTP", .listen = {"0.0.0.0", 80}, .advertised = {}},
             .admits_anonymous = true});
        console.start();
        is_serving = started && bound;
    }
    Task<void> stop() {
        co_await broker.stop();
        co_await gateway.stop();
    }

    broker::Broker broker;
    console::Console console;
    web::Gateway gateway;
    bool is_serving = false;
};

node::NodeConfig config_of(std::int32_t id) {
    node::NodeConfig config;
    config.node_id = NodeId(id);
    config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {host_name(id), 9092}}};
    config.data_dir = "data";
    for (std::int32_t other = 1; other <= kNodeCount; ++other)
        config.cluster_nodes[NodeId(other)] = {host_name(other), 9190};
    config.default_replication_factor = kNodeCount;
    return config;
}

/// The data received on a connection so far.
struct Answer {
    std::string text;
    bool has_ended = false;
};

Task<void> receive_http(port::Ports& ports, std::string host, std::string path,
                        std::shared_ptr<Answer> answer) {
    auto connection = co_await ports.net.connect({std::move(host), 80});
    if (!connection) co_return;
    const std::string request = "GET " + path + " HTTP/1.1\r\nConnection: close\r\n\r\n";
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(request)));
    (void)co_await (*connection)->write(std::move(parts));
    std::uint8_t chunk[4096];
    while (!answer->has_ended) {
        const auto count = co_await (*connection)->read(chunk);
        answer->has_ended = !count || *count == 0;
        if (count) answer->text += as_text(ByteView(chunk, *count));
    }
}

/// Three nodes with the topic "orders".
struct Site {
    Site() {
        for (std::int32_t id = 1; id <= kNodeCount; ++id) {
            hosts.push_back(&world.add_host(host_name(id), 2));
            hosts.back()->boot([id](sim::Host& host) {
                return std::make_unique<NodeWithConsole>(host, config_of(id));
            });
        }
        for (std::int32_t id = 1; id <= kNodeCount; ++id)
            REQUIRE(world.run_until([&] { return node(id).is_serving; }, seconds(30)));
        run([](Wire& wire) { return broker::testing::create_replicated(wire, "orders", 1); });
    }

    sim::Host& host(std::int32_t id) { return *hosts[static_cast<std::size_t>(id - 1)]; }
    NodeWithConsole& node(std::int32_t id) {
        return static_cast<NodeWithConsole&>(*host(id).program());
    }

    void run(broker::testing::Script script) {
        bool is_done = false;
        browser.ports().spawn.spawn(broker::testing::Nodes::run_script(
            browser.ports(), host_name(1), std::move(script), is_done));
        REQUIRE(world.run_until([&] { return is_done; }, seconds(60)));
    }

    std::shared_ptr<Answer> open(std::int32_t id, std::string path) {
        auto answer = std::make_shared<Answer>();
        browser.ports().spawn.spawn(
            receive_http(browser.ports(), host_name(id), std::move(path), answer));
        return answer;
    }
    std::string get(std::int32_t id, std::string path) {
        const auto answer = open(id, std::move(path));
        CHECK(world.run_until([&] { return answer->has_ended; }, seconds(30)));
        return answer->text;
    }
    /// Discards the stream's earlier output.
    bool says_soon(Answer& stream, std::string_view text) {
        stream.text.clear();
        return world.run_until([&] { return stream.text.contains(text); }, seconds(30));
    }

    sim::World world{1};
    sim::Host& browser = world.add_host("browser");
    std::vector<sim::Host*> hosts;
};

constexpr std::string_view kSilence = "is unreachable";

TEST_CASE("console: each side of a broken network tells of the other, then and later") {
    Site site;
    site.world.run_for(seconds(30));
    const auto many = site.open(1, "/v1/cluster");
    const auto lonely = site.open(3, "/v1/cluster");
    CHECK(site.says_soon(*many, R"("problems":[])"));

    for (const std::int32_t id : {1, 2}) {
        site.world.network().set_blocked(site.host(id).number(), site.host(3).number(), true);
        site.world.network().set_blocked(site.host(3).number(), site.host(id).number(), true);
    }
    CHECK(site.says_soon(*many, "Node 3 at n3:9092 is unreachable."));
    CHECK(site.says_soon(*lonely, "Node 2 at n2:9092 is unreachable."));
    site.world.run_for(seconds(30));
    site.world.heal();
    CHECK(site.says_soon(*many, R"("problems":[])"));
    CHECK(site.says_soon(*lonely, R"("problems":[])"));

    // No client has opened the console of node 2.
    const std::string calm = site.get(2, "/v1/cluster?at=-45s");
    CHECK(calm.contains(R"("orders")"));
    CHECK_FALSE(calm.contains(kSilence));
    CHECK(site.get(2, "/v1/cluster?at=-15s").contains(kSilence));
    CHECK(site.get(2, "/v1/cluster?at=-10m").starts_with("HTTP/1.1 410 "));
}

TEST_CASE("console: a stream ends after ten minutes, though its client stays") {
    Site site;
    const auto stream = site.open(1, "/v1/topics/orders/live");
    site.world.run_for(seconds(590));
    CHECK_FALSE(stream->has_ended);
    CHECK(site.world.run_until([&] { return stream->has_ended; }, seconds(30)));
    CHECK(stream->text.ends_with("\r\n0\r\n\r\n"));
}

TEST_CASE("console: a node stops at any moment of its streams, also while it waits for another") {
    for (int ms = 0; ms < 2400; ms += 300) {
        CAPTURE(ms);
        Site site;
        site.world.kill(site.host(3));
        const std::vector streams{site.open(1, "/v1/cluster"), site.open(1, "/v1/cluster/past"),
                                  site.open(1, "/v1/topics/orders/live")};
        site.world.run_for(milliseconds(ms + 5));
        CHECK(sim::run_task(site.world, site.host(1).ports(), site.node(1).stop(), seconds(30)));
        for (const auto& stream : streams)
            CHECK(site.world.run_until([&] { return stream->has_ended; }, seconds(1)));
    }
}

}  // namespace
}  // namespace dlog::daemon
