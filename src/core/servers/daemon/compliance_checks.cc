#include "daemon/compliance_checks.h"

#include <algorithm>
#include <span>
#include <string>

#include "daemon/lists.h"
#include "node/hosts.h"

namespace dlog::daemon {

namespace {

/// The other protocols admit anonymous clients only if a Kafka listener does.
std::string authentication_finding(const Config& config, std::span<const node::Listener> kafka) {
    using enum protocol::SecurityProtocol;
    if (config.boolean("anonymous.access")) return "anonymous.access is set";
    const bool needs_certificate = config.text("ssl.client.auth") == "required";
    for (const node::Listener& listener : kafka) {
        if (listener.is_for_owner || listener.is_for_tunnel) continue;
        if (listener.protocol == kPlaintext || (listener.protocol == kSsl && !needs_certificate))
            return listener.listen.text() + " admits anonymous clients: use sasl+tls://";
    }
    return {};
}

std::string transit_finding(const Config& config, const std::vector<node::Listener>& listeners,
                            const PeerSecurity& peers) {
    for (const node::Listener& listener : listeners) {
        if (!listener.is_for_owner && !listener.is_for_tunnel && !is_encrypted(listener.protocol) &&
            !node::is_loopback(listener.listen.host))
            return listener.listen.text() + " does not use TLS";
    }
    if (config.is_set("cluster.nodes") && (peers.credentials == nullptr || peers.accepts_plain))
        return "connections between nodes can be unencrypted";
    return {};
}

std::string at_rest_finding(const Config& config) {
    if (!config.is_set("encryption.key")) return "encryption.key is not set";
    if (!config.is_set("encryption.exclude")) return {};
    return "encryption.exclude leaves this to the object store: " +
           config.text("encryption.exclude");
}

}  // namespace

metadata::ConfigMap check_node_compliance(const Config& config,
                                          const std::vector<node::Listener>& listeners,
                                          std::size_t kafka_count, const PeerSecurity& peers) {
    const std::vector<std::string> keys = parts_of(config.text("encryption.key"));
    const bool has_kms = !keys.empty() && std::ranges::none_of(keys, [](const auto& key) {
        return key.starts_with("file:");
    });
    std::string mfa;
    if (config.text("sasl.enabled.mechanisms") != "OAUTHBEARER")
        mfa = "passwords are accepted: set sasl.enabled.mechanisms=OAUTHBEARER";
    if (!config.is_set("sso.mfa.acr") && !config.is_set("sso.mfa.amr"))
        mfa = "neither sso.mfa.acr nor sso.mfa.amr is set";
    const bool has_timeout = config.integer("connections.max.reauth.ms") > 0;
    return {
        {"authentication", authentication_finding(config, std::span(listeners).first(kafka_count))},
        {"multi-factor", mfa},
        {"session-timeout", has_timeout ? "" : "connections.max.reauth.ms is not set"},
        {"encryption-in-transit", transit_finding(config, listeners, peers)},
        {"encryption-at-rest", at_rest_finding(config)},
        {"key-management", has_kms ? "" : "encryption.key must name only a KMS or an HSM"},
    };
}

}  // namespace dlog::daemon
