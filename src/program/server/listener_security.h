/// The demands of listeners on clients, and their certificates. Only this file decides who gets in
/// at which door (docs/security.md, "Who gets in").
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "node/listener.h"
#include "server/config.h"
#include "tls/credentials.h"
#include "web/gateway.h"

namespace dlog::server {

/// From the keys that begin with `ssl.`; null without a certificate where no listener encrypts. The
/// error names the key, or the file that cannot be used.
[[nodiscard]] ConfigResult<tls::CredentialsPtr> make_listener_credentials(
    const Config& config, std::span<const node::Listener> listeners);

/// Returns true if clients of the listener have to say who they are, by a sign-in or a certificate.
[[nodiscard]] bool asks_who(const Config& config, const node::Listener& listener);

/// Returns true if clients may get in at `door`, which is PostgreSQL's or HTTP's, without saying
/// who they are: where Kafka's clients may do so too, at one of `listeners`.
[[nodiscard]] bool may_admit_anonymous(const Config& config, const node::Listener& door,
                                       std::span<const node::Listener> listeners);

/// Refuses a listener for Kafka's clients where anyone in the network could do everything, unless
/// the operator has said that this is meant.
[[nodiscard]] ConfigResult<void> check_openness(const Config& config,
                                                std::span<const node::Listener> listeners);

/// Where and how HTTP is served, by the setting `key`; nothing if that is `off`. `listeners` are
/// those for Kafka's clients.
[[nodiscard]] ConfigResult<std::optional<web::Gateway::Config>> make_http_config(
    const Config& config, std::span<const node::Listener> listeners, std::string_view key = "http");

}  // namespace dlog::server
