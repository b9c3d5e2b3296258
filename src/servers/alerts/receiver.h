/// A server that alerts are sent to, and one POST to it.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.h"
#include "http/response_parser.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "tls/credentials.h"

namespace dlog::alerts {

struct Receiver {
    enum class Kind : std::uint8_t { kAlertmanager, kWebhook };
    Kind kind = Kind::kWebhook;
    http::Url url;
    /// The value of the header Authorization; empty if the URL names no user.
    std::string authorization = {};
    /// Null for http.
    tls::CredentialsPtr credentials = nullptr;

    /// "https://example.org:443". The path is left out, because many services keep a secret in it.
    [[nodiscard]] std::string name() const;
};

/// Reads "http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH]". The error does not repeat the URL.
[[nodiscard]] std::expected<Receiver, std::string> parse_receiver(Receiver::Kind kind,
                                                                  std::string_view url);

/// The head of a POST of so many bytes of JSON.
[[nodiscard]] std::string request_head(const Receiver& receiver, std::size_t body_bytes);

/// Returns the status of the answer, or why there is none. Returns after `timeout` at the latest,
/// and as soon as `stopping` is raised.
[[nodiscard]] port::Task<std::expected<int, std::string>> post(
    port::Ports ports, const Receiver* receiver, std::shared_ptr<const std::string> body,
    Duration timeout, port::StopSignal* stopping);

}  // namespace dlog::alerts
