/// Parses the client listener settings.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "daemon/config.h"
#include "node/listener.h"

namespace dlog::daemon {

/// Parses an address with an optional scheme: tcp, tls, sasl or sasl+tls. The returned listener has
/// the scheme's protocol and no name.
[[nodiscard]] std::optional<node::Listener> parse_listener(std::string_view text);

/// Parses `listen`, `advertise` and `listener.security.protocol.map`. The first two are
/// comma-separated lists of [SCHEME://]HOST:PORT, where the scheme is tcp, tls, sasl, sasl+tls or a
/// Kafka listener name.
[[nodiscard]] ConfigResult<std::vector<node::Listener>> parse_listeners(
    std::string_view listen, std::string_view advertise, std::string_view protocol_map);

/// Parses `postgres.advertise` or `http.advertise`. The host is empty, and the port 0, if omitted.
[[nodiscard]] ConfigResult<port::Endpoint> parse_advertised(const Config& config,
                                                            std::string_view key);

/// Parses the `postgres` setting. Returns nothing for "off". `listeners` are the Kafka listeners.
[[nodiscard]] ConfigResult<std::optional<node::Listener>> make_postgres_listener(
    const Config& config, const std::vector<node::Listener>& listeners);

}  // namespace dlog::daemon
