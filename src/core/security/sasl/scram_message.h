/// Parsers for the four SCRAM messages (RFC 5802 §7). The string views point into the input.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "crypto/digest/hash.h"

namespace dlog::sasl {

/// The error says what is wrong with the message, as in "it has no nonce".
template <class T>
using Parsed = std::expected<T, std::string>;

struct ClientFirst {
    std::string_view header;  ///< The GS2 header, including its trailing comma.
    std::string_view bare;    ///< The rest of the message, which is signed.
    std::string acts_as;      ///< The user to act as, or empty.
    std::string name;         ///< Empty if the enclosing protocol has already sent it.
    std::string_view nonce;
    bool is_token = false;  ///< The name is a delegation token's id (KIP-48: `tokenauth=true`).
};
[[nodiscard]] Parsed<ClientFirst> parse_client_first(std::string_view text);

struct ServerFirst {
    std::string_view nonce;
    digest::Bytes salt;
    std::uint32_t iterations = 0;
};
[[nodiscard]] Parsed<ServerFirst> parse_server_first(std::string_view text);

struct ClientFinal {
    std::string_view without_proof;
    digest::Bytes header;
    std::string_view nonce;
    digest::Bytes proof;
};
[[nodiscard]] Parsed<ClientFinal> parse_client_final(std::string_view text);

struct ServerFinal {
    digest::Bytes signature;
    std::string_view error;  ///< Set in place of a signature.
};
[[nodiscard]] Parsed<ServerFinal> parse_server_final(std::string_view text);

/// Escapes a user name for SCRAM: `=2C` for a comma and `=3D` for an equals sign. As in Kafka, no
/// other character changes, and SASLprep (RFC 4013) is not applied.
[[nodiscard]] std::string escape_name(std::string_view name);
/// Rejects a name that is empty, is not UTF-8, or contains a zero byte.
[[nodiscard]] Parsed<std::string> unescape_name(std::string_view escaped);

}  // namespace dlog::sasl
