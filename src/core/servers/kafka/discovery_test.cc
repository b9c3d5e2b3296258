#include "kafka/discovery.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "metadata/nodes.h"

namespace dlog::kafka {
namespace {

const node::Listener kDiscoveryWide{.listen = {"0.0.0.0", 9092}, .advertised = {"db1", 9092}};

metadata::NodeState node_with_postgres(const std::vector<node::Listener>& kafka,
                                       port::Endpoint bound, port::Endpoint advertised = {}) {
    metadata::NodeState state;
    for (const node::Listener& each : kafka) {
        state.listeners.push_back(
            {each.name, each.protocol, each.advertised.host, each.advertised.port});
    }
    const node::Listener listener{.listen = std::move(bound), .advertised = std::move(advertised)};
    state.listeners.push_back(service_entry("postgres", listener, kafka).value());
    return state;
}

/// Returns the addresses or the error for a client of the last node.
std::string discovered_postgres(const std::vector<metadata::NodeState>& states,
                                std::string_view host = "192.0.2.7",
                                const node::Listener& by = kDiscoveryWide) {
    std::vector<std::pair<NodeId, const metadata::NodeState*>> nodes;
    for (const auto& state : states) nodes.emplace_back(static_cast<int>(nodes.size()) + 1, &state);
    auto settings = discover(nodes, {.node = nodes.back().first, .listener = by, .host = host});
    CHECK(settings["https.error"].ends_with("has no --http listener with TLS"));
    return settings["postgres"] + settings["postgres.error"];
}

TEST_CASE("discovery gives a wildcard listener the host of the client's Kafka listener") {
    const node::Listener outside{
        .name = "OUT", .listen = {"::", 9093}, .advertised = {"2001:db8::1", 9093}};
    const auto state = node_with_postgres({kDiscoveryWide, outside}, {"::", 5432});
    CHECK(discovered_postgres({state}) == "db1:5432");
    CHECK(discovered_postgres({state}, "2001:db8::7", outside) == "[2001:db8::1]:5432");
}

TEST_CASE("discovery lists the client's node first, and omits a node without the listener") {
    const node::Listener second{.listen = {"10.0.0.2", 9092}, .advertised = {"db2", 9092}};
    CHECK(discovered_postgres({node_with_postgres({kDiscoveryWide}, {"10.0.0.1", 1}),
                               {},
                               node_with_postgres({second}, {"10.0.0.2", 2})}) ==
          "db2:2,10.0.0.1:1");
    CHECK(discovered_postgres({metadata::NodeState{}}) == "node 1 has no --postgres listener");
}

TEST_CASE("discovery gives a loopback listener only to clients on its machine") {
    const auto remote = node_with_postgres({kDiscoveryWide}, {"127.0.0.1", 1});
    const node::Listener local{};
    const auto near = node_with_postgres({local}, {"127.0.0.1", 2});
    const auto own = node_with_postgres({kDiscoveryWide}, {"127.0.0.1", 3});
    CHECK(discovered_postgres({remote, near, own}, "127.0.0.1") == "127.0.0.1:3,127.0.0.1:2");
    CHECK(discovered_postgres({remote, near, own}).ends_with("on a loopback address"));
}

TEST_CASE("discovery needs an advertised address behind a port mapping") {
    const node::Listener mapped{.listen = {"0.0.0.0", 9092}, .advertised = {"localhost", 19092}};
    const auto with = [&](port::Endpoint advertised) {
        return discovered_postgres({node_with_postgres({mapped}, {"0.0.0.0", 5432}, advertised)});
    };
    CHECK(with({}).ends_with("has no --postgres-advertise"));
    CHECK(with({"", 15432}) == "localhost:15432");
    CHECK(with({"sql", 0}) == "sql:5432");
    CHECK(with({"127.0.0.1", 15432}) == "127.0.0.1:15432");
}

TEST_CASE("discovery entries are never taken for Kafka listeners") {
    node::Listener secure = kDiscoveryWide;
    secure.protocol = protocol::SecurityProtocol::kSsl;
    const auto state = node_with_postgres({secure}, {"0.0.0.0", 5432});
    for (const auto kind : {secure.protocol, protocol::SecurityProtocol::kPlaintext}) {
        CHECK(metadata::listener_for(state, "OTHER", kind).port != 5432);
    }
}

}  // namespace
}  // namespace dlog::kafka
