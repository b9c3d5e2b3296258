#include "kafka/discovery.h"

#include <algorithm>
#include <expected>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/joined.h"
#include "metadata/nodes.h"
#include "node/hosts.h"

namespace dlog::kafka {

namespace {

/// The name of a Kafka listener cannot contain a colon.
std::string service_entry_name(std::string_view service, bool is_local) {
    return "dlog:" + std::string(service) + (is_local ? ":local" : "");
}

/// The error completes a sentence that starts with the node.
std::expected<std::string, std::string> service_address(std::string_view service, NodeId id,
                                                        const metadata::NodeState& state,
                                                        const DiscoveryClient& client) {
    if (client.listener.is_for_tunnel) {
        if (const auto address = tunnel_address(state, service)) return address->text();
        return std::unexpected("does not offer " + std::string(service) + " in the tunnel");
    }
    const std::string flag = service == "postgres" ? "--postgres" : "--http";
    const std::string local_name = service_entry_name(service, true);
    const auto entry = std::ranges::find_if(state.listeners, [&](const auto& each) {
        return each.name == local_name || each.name == service_entry_name(service, false);
    });
    if (entry == state.listeners.end()) {
        const std::string_view how = service == "postgres" ? ""
                                     : service == "https"  ? " with TLS"
                                                           : " without TLS";
        return std::unexpected("has no " + flag + " listener" + std::string(how));
    }
    const std::string kafka_host =
        metadata::listener_for(state, client.listener.name, client.listener.protocol).host;
    // On another machine, a loopback address would lead to a different server.
    const bool is_local = client.listener.is_for_owner || node::is_loopback(client.host);
    const bool is_same_machine = is_local && (id == client.node || node::is_loopback(kafka_host));
    if (entry->name == local_name && !is_same_machine) {
        return std::unexpected("has its " + flag + " listener on a loopback address");
    }
    if (entry->port == 0) {
        return std::unexpected("advertises a mapped Kafka port, but has no " + flag + "-advertise");
    }
    return port::Endpoint{.host = entry->host.empty() ? kafka_host : entry->host,
                          .port = static_cast<std::uint16_t>(entry->port)}
        .text();
}

}  // namespace

std::optional<metadata::NodeListener> service_entry(std::string_view service,
                                                    const node::Listener& listener,
                                                    std::span<const node::Listener> kafka) {
    DLOG_ASSERT(!kafka.empty() && !kafka.front().is_for_owner);
    const port::Endpoint& bound = listener.listen;
    if (bound.host.starts_with("unix:")) return std::nullopt;
    port::Endpoint address = listener.advertised;
    const bool is_mapped = std::ranges::any_of(
        kafka, [](const node::Listener& each) { return each.advertised.port != each.listen.port; });
    // Behind a port mapping, the bound port may lead to another cluster.
    if (address.port == 0 && (!is_mapped || !address.host.empty())) address.port = bound.port;
    const bool is_local = address.host.empty() && node::is_loopback(bound.host);
    if (address.host.empty() && !node::is_wildcard_address(bound.host)) {
        // The certificate is for the name that Kafka advertises for the same interface.
        const auto same = std::ranges::find_if(kafka, [&](const node::Listener& each) {
            return each.listen.host == bound.host &&
                   (!is_local || node::is_loopback(each.advertised.host));
        });
        address.host = same == kafka.end() ? bound.host : same->advertised.host;
    }
    // With this protocol, `listener_for` always finds a Kafka listener first, in any version.
    return metadata::NodeListener{.name = service_entry_name(service, is_local),
                                  .protocol = kafka.front().protocol,
                                  .host = std::move(address.host),
                                  .port = address.port};
}

std::string tunnel_entry_name(std::string_view service) {
    return "dlog:tunnel:" + std::string(service);
}

std::optional<port::Endpoint> tunnel_address(const metadata::NodeState& node,
                                             std::string_view service) {
    const auto entry = std::ranges::find(node.listeners, tunnel_entry_name(service),
                                         &metadata::NodeListener::name);
    if (entry == node.listeners.end()) return std::nullopt;
    return port::Endpoint{.host = entry->host, .port = static_cast<std::uint16_t>(entry->port)};
}

std::map<std::string, std::string> discover(
    std::span<const std::pair<NodeId, const metadata::NodeState*>> nodes,
    const DiscoveryClient& client) {
    std::map<std::string, std::string> settings;
    for (const std::string_view service : {"postgres", "http", "https"}) {
        std::vector<std::string> addresses;
        std::string reason = "no node is registered";
        for (const auto& [id, state] : nodes) {
            auto address = service_address(service, id, *state, client);
            const bool is_own = id == client.node;
            if (address) {
                addresses.insert(is_own ? addresses.begin() : addresses.end(), *std::move(address));
            } else if (is_own) {
                reason = "node " + std::to_string(id.value) + " " + address.error();
            }
        }
        if (addresses.empty()) {
            settings.emplace(std::string(service) + ".error", std::move(reason));
        } else {
            settings.emplace(service, joined(addresses, ","));
        }
    }
    return settings;
}

}  // namespace dlog::kafka
