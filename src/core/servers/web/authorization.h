/// Parses the HTTP Authorization header: a password (RFC 7617) or a bearer token (RFC 6750).
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "sasl/exchange.h"

namespace dlog::web {

/// The header's credentials, as the first message of a SASL exchange.
struct Credentials {
    sasl::Mechanism mechanism{};
    std::string message;
};

/// The error is a message for the client.
[[nodiscard]] std::expected<Credentials, std::string> parse_authorization(std::string_view value);

}  // namespace dlog::web
