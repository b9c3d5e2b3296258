/// The endpoints of an OpenID Connect provider, and requests to them.
#pragma once

#include <expected>
#include <string>

#include "http/client.h"
#include "port/ports.h"
#include "port/task.h"
#include "sasl/json.h"
#include "tls/client_identity.h"

namespace dlog::oidc {

/// Errors are messages without a final period.
template <class T>
using Result = std::expected<T, std::string>;

/// An endpoint that the provider lacks is empty.
struct Endpoints {
    std::string authorization;
    std::string token;
    std::string device_authorization;
    std::string revocation;
};

/// Fails unless the URL uses HTTPS, or HTTP on a loopback address.
[[nodiscard]] Result<http::Url> parse_private_url(const std::string& url);

/// OpenID Connect Discovery 1.0 §4.
[[nodiscard]] port::Task<Result<Endpoints>> discover(port::Ports ports, std::string issuer);

/// Adds the PKCE parameters of an authorization request (RFC 7636 §4.3).
void add_code_challenge(http::Fields& fields, std::string_view verifier);

/// application/x-www-form-urlencoded. Omits empty values.
[[nodiscard]] std::string form_encoded(const http::Fields& fields);

/// Posts the form, or sends a GET if it is empty, and waits up to 10 seconds. An OAuth error (RFC
/// 6749 §5.2) is returned as "CODE: DESCRIPTION". `trust` defaults to the system's authorities.
[[nodiscard]] port::Task<Result<sasl::Json>> request(port::Ports ports, std::string url,
                                                     http::Fields form = {},
                                                     tls::ClientFiles trust = {});

}  // namespace dlog::oidc
