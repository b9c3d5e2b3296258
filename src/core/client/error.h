/// Errors between a client and its brokers, with human-readable messages.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "protocol/error_code.h"

namespace dlog::client {

enum class ErrorKind : std::uint8_t {
    kUnreachable,   ///< No connection could be established.
    kDisconnected,  ///< The connection closed before the response. The outcome is unknown.
    kTimedOut,      ///< The response did not arrive in time. The outcome is unknown.
    kBroker,        ///< The broker returned the error `code`.
    kUnsupported,   ///< The broker does not support the API, or any version that this client does.
    kBadResponse,   ///< The response violates the protocol.
    kBadRequest,    ///< The caller's request is invalid and was not sent.
    kCorrupt,       ///< Fetched record batches are corrupt.
    kClosed,        ///< This client was closed.
    kSignIn,        ///< SASL authentication or TLS verification failed.
    kRefused,       ///< The broker rejected the request; `detail` has the reason.
};

struct Error {
    ErrorKind kind = ErrorKind::kClosed;
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    /// The address, the topic or the broker's message: "127.0.0.1:9092", "topic orders".
    std::string detail;

    /// One sentence, without a full stop.
    [[nodiscard]] std::string text() const;
    /// Whether the same request may succeed later, perhaps at another broker.
    [[nodiscard]] bool is_retriable() const;
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline Error broker_error(protocol::ErrorCode code, std::string detail) {
    return {.kind = ErrorKind::kBroker, .code = code, .detail = std::move(detail)};
}

/// An error whose text is `reason`. It is not retriable.
[[nodiscard]] inline std::unexpected<Error> refused(std::string reason) {
    return std::unexpected(Error{.kind = ErrorKind::kRefused, .detail = std::move(reason)});
}

}  // namespace dlog::client
