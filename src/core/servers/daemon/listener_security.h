/// The authentication requirements and certificates of client listeners. Only this file decides
/// which listeners allow anonymous access (see docs/guides/cluster/security.md).
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "daemon/config.h"
#include "node/listener.h"
#include "tls/credentials.h"
#include "web/gateway.h"

namespace dlog::daemon {

[[nodiscard]] tls::Profile tls_profile(const Config& config);

/// Loads the `ssl.*` settings. Returns null if no certificate is set and no listener uses TLS. The
/// error names the setting or the file that cannot be used.
[[nodiscard]] ConfigResult<tls::CredentialsPtr> make_listener_credentials(
    const Config& config, std::span<const node::Listener> listeners);

/// Returns true if the listener's clients must authenticate, with SASL or a client certificate.
[[nodiscard]] bool requires_authentication(const Config& config, const node::Listener& listener);

/// Returns true if `acceptor`, a PostgreSQL or HTTP listener, may admit anonymous clients: either
/// `anonymous.access` is set, or it is on loopback and one of the Kafka `listeners` admits them.
[[nodiscard]] bool may_admit_anonymous(const Config& config, const node::Listener& acceptor,
                                       std::span<const node::Listener> listeners);

/// Rejects a Kafka listener that allows unauthenticated access from the network, unless
/// `anonymous.access` is set.
[[nodiscard]] ConfigResult<void> check_anonymous_access(const Config& config,
                                                        std::span<const node::Listener> listeners);

/// Builds an HTTP listener's configuration from the setting `key`. Returns nothing if that is
/// `off`. `listeners` are the Kafka listeners.
[[nodiscard]] ConfigResult<std::optional<web::Gateway::Config>> make_http_config(
    const Config& config, std::span<const node::Listener> listeners, std::string_view key = "http");

}  // namespace dlog::daemon
