#include "daemon/listener_security.h"

#include <limits.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "daemon/listeners.h"
#include "daemon/lists.h"
#include "node/hosts.h"
#include "web/origin_policy.h"

namespace dlog::daemon {

namespace {

tls::ClientCertificate rule_of(const std::string& text) {
    if (text == "required") return tls::ClientCertificate::kRequired;
    return text == "requested" ? tls::ClientCertificate::kRequested : tls::ClientCertificate::kNone;
}

/// Returns the host names that clients may use for this node.
std::vector<std::string> own_names(std::span<const node::Listener> listeners) {
    std::vector<std::string> names;
    for (const node::Listener& listener : listeners) {
        names.push_back(listener.listen.host);
        names.push_back(listener.advertised.host);
    }
    char machine[HOST_NAME_MAX + 1] = {};
    if (::gethostname(machine, sizeof(machine) - 1) == 0) names.emplace_back(machine);
    return names;
}

}  // namespace

tls::Profile tls_profile(const Config& config) {
    return config.text("tls.profile") == "cnsa2" ? tls::Profile::kCnsa2 : tls::Profile::kDefault;
}

bool requires_authentication(const Config& config, const node::Listener& listener) {
    const bool wants_certificate =
        is_encrypted(listener.protocol) && config.text("ssl.client.auth") == "required";
    // File permissions control access to the owner's socket.
    return listener.is_for_owner || requires_sasl(listener.protocol) || wants_certificate;
}

bool may_admit_anonymous(const Config& config, const node::Listener& acceptor,
                         std::span<const node::Listener> listeners) {
    if (config.boolean("anonymous.access")) return true;
    const auto admits_anonymous = [&](const node::Listener& other) {
        return !requires_authentication(config, other);
    };
    return node::is_loopback(acceptor.listen.host) &&
           std::ranges::any_of(listeners, admits_anonymous);
}

ConfigResult<tls::CredentialsPtr> make_listener_credentials(
    const Config& config, std::span<const node::Listener> listeners) {
    const auto encrypted = std::ranges::find_if(
        listeners, [](const node::Listener& listener) { return is_encrypted(listener.protocol); });
    // PostgreSQL clients may request TLS whenever a certificate is configured.
    if (encrypted == listeners.end() && !config.is_set("ssl.keystore.location")) return nullptr;
    tls::ServerFiles files{.certificate = config.text("ssl.keystore.location"),
                           .key = config.text("ssl.key.location"),
                           .authority = config.text("ssl.truststore.location"),
                           .client = rule_of(config.text("ssl.client.auth")),
                           .allows_tls12 = config.text("ssl.enabled.protocols") != "TLSv1.3",
                           .profile = tls_profile(config)};
    if (files.certificate.empty()) {
        return unexpected(ConfigError{
            "the listener " + encrypted->name +
            " needs a certificate: set ssl.keystore.location to a PEM file with it and its key"});
    }
    if (files.key.empty()) files.key = files.certificate;
    if (files.client != tls::ClientCertificate::kNone && files.authority.empty()) {
        return unexpected(ConfigError{
            "ssl.client.auth is " + config.text("ssl.client.auth") +
            ": set ssl.truststore.location to a PEM file with the CAs of client certificates"});
    }
    std::vector<std::string> paths{files.certificate, files.key};
    if (!files.authority.empty()) paths.push_back(files.authority);
    auto credentials = tls::Credentials::open(
        std::move(paths), [files] { return tls::Identity::load_server(files); });
    if (!credentials) return unexpected(ConfigError{std::move(credentials).error()});
    return *std::move(credentials);
}

ConfigResult<void> check_anonymous_access(const Config& config,
                                          std::span<const node::Listener> listeners) {
    if (config.boolean("anonymous.access")) return {};
    for (const node::Listener& listener : listeners) {
        if (requires_authentication(config, listener) || node::is_loopback(listener.listen.host))
            continue;
        const std::string address = listener.listen.text();
        return unexpected(
            ConfigError{"listen has " + address +
                        ", where anyone on the network could read and write all data\n  require "
                        "authentication: `dlog user add NAME`, then --listen sasl+tls://" +
                        address + "\n  or allow anonymous clients: --anonymous-access"});
    }
    return {};
}

ConfigResult<std::optional<web::Gateway::Config>> make_http_config(
    const Config& config, std::span<const node::Listener> listeners, std::string_view key) {
    auto listener = parse_listener(config.text(key));
    if (!listener) return std::nullopt;
    listener->name = "HTTP";
    std::vector<std::string> origins = parts_of(config.text("http.allowed.hosts"));
    for (const std::string& origin : origins) {
        if (web::host_of(origin)) continue;
        return unexpected(ConfigError{"http.allowed.hosts has \"" + origin +
                                      "\", which is neither HOST nor HOST:PORT"});
    }
    std::vector<std::string> names = own_names(listeners);
    names.push_back(listener->listen.host);
    DLOG_TRY_ASSIGN(listener->advertised, parse_advertised(config, "http.advertise"));
    if (!listener->advertised.host.empty()) names.push_back(listener->advertised.host);
    const bool admits_anonymous = !requires_authentication(config, *listener) &&
                                  may_admit_anonymous(config, *listener, listeners);
    return web::Gateway::Config{.listener = *std::move(listener),
                                .admits_anonymous = admits_anonymous,
                                .site = web::Site(std::move(names), std::move(origins))};
}

}  // namespace dlog::daemon
