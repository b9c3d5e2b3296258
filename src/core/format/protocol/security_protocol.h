/// A listener's security protocol: with or without TLS, with or without SASL authentication.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace dlog::protocol {

/// The enum values match Kafka's ids.
enum class SecurityProtocol : std::int8_t { kPlaintext, kSsl, kSaslPlaintext, kSaslSsl };

inline constexpr std::array<std::string_view, 4> kSecurityProtocolNames{
    "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

[[nodiscard]] constexpr std::string_view name_of(SecurityProtocol protocol) {
    return kSecurityProtocolNames[static_cast<std::size_t>(protocol)];
}

[[nodiscard]] constexpr bool is_encrypted(SecurityProtocol protocol) {
    return protocol == SecurityProtocol::kSsl || protocol == SecurityProtocol::kSaslSsl;
}
[[nodiscard]] constexpr bool requires_sasl(SecurityProtocol protocol) {
    return protocol == SecurityProtocol::kSaslPlaintext || protocol == SecurityProtocol::kSaslSsl;
}

/// Returns nothing for an unknown id.
[[nodiscard]] constexpr std::optional<SecurityProtocol> security_protocol_of(std::int8_t number) {
    if (number < 0 || number >= static_cast<std::int8_t>(kSecurityProtocolNames.size())) return {};
    return static_cast<SecurityProtocol>(number);
}

}  // namespace dlog::protocol
