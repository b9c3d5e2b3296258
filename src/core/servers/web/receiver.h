/// An alert receiver (Alertmanager or a webhook), and the POST request to it.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.h"
#include "http/url.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "tls/credentials.h"

namespace dlog::web {

struct Receiver {
    enum class Kind : std::uint8_t { kAlertmanager, kWebhook };
    Kind kind = Kind::kWebhook;
    http::Url url;
    /// The Authorization header's value; empty if the URL has no user name.
    std::string authorization = {};
    /// Null for http.
    tls::CredentialsPtr credentials = nullptr;

    /// Returns a name such as "https://example.org:443". The path is omitted, because it often
    /// contains a secret.
    [[nodiscard]] std::string name() const;
};

/// Parses "http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH]". The error never includes the URL.
[[nodiscard]] std::expected<Receiver, std::string> parse_receiver_url(Receiver::Kind kind,
                                                                      std::string_view url);
/// Also loads the credentials for https, which blocks.
[[nodiscard]] std::expected<Receiver, std::string> parse_receiver(Receiver::Kind kind,
                                                                  std::string_view url);

/// Returns the HTTP status code, or an error if there was no response. Returns within `timeout`,
/// and immediately when `stopping` is raised.
[[nodiscard]] port::Task<std::expected<int, std::string>> post(
    port::Ports ports, const Receiver* receiver, std::shared_ptr<const std::string> body,
    Duration timeout, port::StopSignal* stopping);

}  // namespace dlog::web
