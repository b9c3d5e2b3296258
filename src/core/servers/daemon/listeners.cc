#include "daemon/listeners.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/result.h"
#include "daemon/listener_security.h"
#include "daemon/lists.h"
#include "node/hosts.h"

namespace dlog::daemon {

namespace {

using protocol::SecurityProtocol;

/// Address schemes and their protocols. The empty string matches an address without a scheme.
constexpr std::pair<std::string_view, SecurityProtocol> kSchemes[] = {
    {"", SecurityProtocol::kPlaintext},
    {"tcp", SecurityProtocol::kPlaintext},
    {"tls", SecurityProtocol::kSsl},
    {"sasl", SecurityProtocol::kSaslPlaintext},
    {"sasl+tls", SecurityProtocol::kSaslSsl}};

using ProtocolMap = std::map<std::string, SecurityProtocol, std::less<>>;

std::optional<SecurityProtocol> protocol_of_scheme(std::string_view scheme) {
    for (const auto& [known, protocol] : kSchemes) {
        if (known == scheme) return protocol;
    }
    return std::nullopt;
}

std::optional<SecurityProtocol> protocol_named(std::string_view name) {
    const auto found = std::ranges::find(protocol::kSecurityProtocolNames, name);
    if (found == protocol::kSecurityProtocolNames.end()) return std::nullopt;
    return static_cast<SecurityProtocol>(found - protocol::kSecurityProtocolNames.begin());
}

/// As in Kafka, each protocol name is also a listener name by default.
ConfigResult<ProtocolMap> parse_map(std::string_view text) {
    ProtocolMap map;
    for (const std::string_view name : protocol::kSecurityProtocolNames) {
        map.emplace(name, *protocol_named(name));
    }
    for (const std::string_view part : parts_of(text)) {
        const std::size_t colon = std::min(part.find(':'), part.size());
        const auto protocol = protocol_named(part.substr(std::min(colon + 1, part.size())));
        if (colon == 0 || !protocol) {
            return unexpected(ConfigError{"listener.security.protocol.map has \"" +
                                          std::string(part) +
                                          "\", which is not NAME:PROTOCOL with one of PLAINTEXT, "
                                          "SSL, SASL_PLAINTEXT, SASL_SSL"});
        }
        map[std::string(part.substr(0, colon))] = *protocol;
    }
    return map;
}

struct Place {
    std::string_view scheme;
    port::Endpoint endpoint;
};

/// If `is_port_optional`, a missing port is parsed as 0.
ConfigResult<Place> parse_listener_address(std::string_view key, std::string_view text,
                                           bool is_port_optional) {
    const std::size_t mark = text.find("://");
    Place place{.scheme = text.substr(0, mark == std::string_view::npos ? 0 : mark)};
    const std::string_view address = mark == std::string_view::npos ? text : text.substr(mark + 3);
    if (port::parse_endpoint(address, place.endpoint)) return place;
    if (is_port_optional && !address.empty() && address.find(':') == std::string_view::npos) {
        place.endpoint.host = address;
        return place;
    }
    return unexpected(ConfigError{std::string(key) + " has \"" + std::string(text) +
                                  "\", which is not HOST:PORT or SCHEME://HOST:PORT"});
}

/// A listener with a short scheme is named after its protocol. Duplicates get a numeric suffix.
ConfigResult<node::Listener> make_listener(const Place& place, const ProtocolMap& map,
                                           const std::vector<node::Listener>& others) {
    node::Listener listener{
        .name = std::string(place.scheme), .listen = place.endpoint, .advertised = {}};
    const auto is_taken = [&](const std::string& name) {
        return std::ranges::find(others, name, &node::Listener::name) != others.end();
    };
    if (const auto protocol = protocol_of_scheme(place.scheme)) {
        listener.protocol = *protocol;
        listener.name = name_of(*protocol);
        for (int number = 2; is_taken(listener.name); ++number) {
            listener.name = std::string(name_of(*protocol)) + "_" + std::to_string(number);
        }
        return listener;
    }
    const auto known = map.find(place.scheme);
    if (known == map.end()) {
        return unexpected(ConfigError{"the listener " + listener.name +
                                      " has no protocol: use tcp, tls, sasl or sasl+tls, or add it "
                                      "to listener.security.protocol.map"});
    }
    if (is_taken(listener.name)) {
        return unexpected(ConfigError{"two listeners are named " + listener.name +
                                      ": listener names must be unique"});
    }
    listener.protocol = known->second;
    return listener;
}

/// Finds the listener that an `advertise` entry applies to. Returns null if the entry applies to
/// all listeners that have no advertised address yet.
ConfigResult<node::Listener*> listener_for(const Place& place,
                                           std::vector<node::Listener>& listeners) {
    if (place.scheme.empty()) return nullptr;
    const auto protocol = protocol_of_scheme(place.scheme);
    for (node::Listener& listener : listeners) {
        const bool is_meant =
            protocol ? listener.protocol == *protocol : listener.name == place.scheme;
        if (is_meant && listener.advertised.host.empty()) return &listener;
    }
    return unexpected(ConfigError{"advertise names " + std::string(place.scheme) +
                                  "://, but no listener of that name lacks an advertised address"});
}

ConfigResult<void> advertise_to_all(const port::Endpoint& endpoint,
                                    std::vector<node::Listener>& listeners) {
    std::vector<node::Listener*> meant;
    for (node::Listener& listener : listeners) {
        if (listener.advertised.host.empty()) meant.push_back(&listener);
    }
    if (meant.size() > 1 && endpoint.port != 0) {
        return unexpected(ConfigError{
            "advertise is " + endpoint.text() + " for " + std::to_string(meant.size()) +
            " listeners: omit the port to use each listener's own, or select one listener, as in " +
            "tls://" + endpoint.text()});
    }
    for (node::Listener* const listener : meant) {
        listener->advertised = endpoint;
        if (endpoint.port == 0) listener->advertised.port = listener->listen.port;
    }
    return {};
}

ConfigResult<void> set_advertised(std::string_view advertise,
                                  std::vector<node::Listener>& listeners) {
    std::optional<port::Endpoint> for_others;
    for (const std::string_view part : parts_of(advertise)) {
        DLOG_TRY_ASSIGN(const Place place, parse_listener_address("advertise", part, true));
        if (node::is_wildcard_address(place.endpoint.host)) {
            return unexpected(
                ConfigError{"advertise is " + std::string(part) +
                            ": clients cannot connect to a wildcard; specify a host"});
        }
        DLOG_TRY_ASSIGN(node::Listener* const listener, listener_for(place, listeners));
        if (listener == nullptr) {
            for_others = place.endpoint;
            continue;
        }
        listener->advertised = place.endpoint;
        if (place.endpoint.port == 0) listener->advertised.port = listener->listen.port;
    }
    if (for_others) DLOG_TRY(advertise_to_all(*for_others, listeners));
    for (node::Listener& listener : listeners) {
        if (!listener.advertised.host.empty()) continue;
        if (node::is_wildcard_address(listener.listen.host)) {
            return unexpected(
                ConfigError{"listen is " + listener.listen.text() +
                            ", a wildcard that clients cannot connect to: set advertise to an "
                            "address of this machine, such as --advertise 192.0.2.10:9092"});
        }
        listener.advertised = listener.listen;
    }
    return {};
}

}  // namespace

std::optional<node::Listener> parse_listener(std::string_view text) {
    const auto place = parse_listener_address("", text, false);
    const auto protocol = place ? protocol_of_scheme(place->scheme) : std::nullopt;
    if (!protocol) return std::nullopt;
    return node::Listener{
        .name = "", .protocol = *protocol, .listen = place->endpoint, .advertised = {}};
}

ConfigResult<std::vector<node::Listener>> parse_listeners(std::string_view listen,
                                                          std::string_view advertise,
                                                          std::string_view protocol_map) {
    DLOG_TRY_ASSIGN(const ProtocolMap map, parse_map(protocol_map));
    std::vector<node::Listener> listeners;
    for (const std::string_view part : parts_of(listen)) {
        DLOG_TRY_ASSIGN(const Place place, parse_listener_address("listen", part, false));
        DLOG_TRY_ASSIGN(node::Listener listener, make_listener(place, map, listeners));
        const bool is_taken = place.endpoint.port != 0 &&
                              std::ranges::find(listeners, place.endpoint,
                                                &node::Listener::listen) != listeners.end();
        if (is_taken) {
            return unexpected(ConfigError{"listen has " + place.endpoint.text() + " twice"});
        }
        listeners.push_back(std::move(listener));
    }
    if (listeners.empty()) return unexpected(ConfigError{"listen is empty: set an address"});
    DLOG_TRY(set_advertised(advertise, listeners));
    return listeners;
}

ConfigResult<port::Endpoint> parse_advertised(const Config& config, std::string_view key) {
    const std::string& text = config.text(key);
    if (text.empty()) return port::Endpoint{};
    auto place = parse_listener_address(key, text, true);
    const bool has_host = !text.starts_with(':');
    if (!place || text.find_first_of("/, ") != std::string::npos ||
        (has_host && node::is_wildcard_address(place->endpoint.host))) {
        return unexpected(ConfigError{std::string(key) + " is \"" + text +
                                      "\": specify HOST:PORT, HOST or :PORT as clients reach it"});
    }
    if (!has_host) place->endpoint.host.clear();
    return place->endpoint;
}

ConfigResult<std::optional<node::Listener>> make_postgres_listener(
    const Config& config, const std::vector<node::Listener>& listeners) {
    const std::string& text = config.text("postgres");
    if (text == "off") return std::nullopt;
    DLOG_TRY_ASSIGN(const Place place, parse_listener_address("postgres", text, false));
    const auto protocol = protocol_of_scheme(place.scheme);
    if (!protocol) {
        return unexpected(ConfigError{"postgres has \"" + text +
                                      "\": the scheme must be tcp, tls, sasl or sasl+tls"});
    }
    node::Listener listener{
        .name = "POSTGRES", .protocol = *protocol, .listen = place.endpoint, .advertised = {}};
    DLOG_TRY_ASSIGN(listener.advertised, parse_advertised(config, "postgres.advertise"));
    // Require SASL unless the listener already authenticates or may admit anonymous clients.
    if (!requires_authentication(config, listener) &&
        !may_admit_anonymous(config, listener, listeners)) {
        listener.protocol =
            is_encrypted(*protocol) ? SecurityProtocol::kSaslSsl : SecurityProtocol::kSaslPlaintext;
    }
    return listener;
}

}  // namespace dlog::daemon
