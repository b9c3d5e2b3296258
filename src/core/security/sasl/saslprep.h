/// PostgreSQL clients normalize a password with SASLprep (RFC 4013), and Kafka clients do not. If
/// normalization changes the password, its SCRAM-SHA-256 credential is *dual* and accepts both
/// forms. It has one salt, and each key field holds the key for the original password followed by
/// the key for the normalized one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "sasl/scram_credential.h"

namespace dlog::sasl {

/// The mechanism number in AlterUserScramCredentials that sets a dual credential from both salted
/// passwords. Servers that do not support it reject it.
inline constexpr std::int8_t kDualSha256 = 101;
inline constexpr std::size_t kDualKeyBytes = 64;

/// Returns the password unchanged if SASLprep prohibits it, as libpq does.
[[nodiscard]] std::string saslprep(std::string_view password);

/// Returns the output of PBKDF2. For a password that needs a dual credential, it has both salted
/// passwords, and so `kDualKeyBytes`. Takes a few milliseconds.
[[nodiscard]] digest::Bytes salt_password(ScramMechanism mechanism, std::string_view password,
                                          ByteView salt, std::uint32_t iterations);
[[nodiscard]] inline bool is_dual(ScramMechanism mechanism, ByteView salted) {
    return mechanism == ScramMechanism::kSha256 && salted.size() == kDualKeyBytes;
}

/// `salted_passwords` must be `kDualKeyBytes` long.
[[nodiscard]] ScramCredential make_dual_credential(ByteView salted_passwords, ByteView salt,
                                                   std::uint32_t iterations);

struct ScramKeys {
    ByteView stored_key;
    ByteView server_key;
};

/// Returns the keys for the original password and for its SASLprep form. They are equal unless the
/// credential is dual. Callers always check both, so that timing does not reveal which users have
/// such a password.
[[nodiscard]] std::array<ScramKeys, 2> key_forms(ScramMechanism mechanism,
                                                 const ScramCredential& credential);

}  // namespace dlog::sasl
