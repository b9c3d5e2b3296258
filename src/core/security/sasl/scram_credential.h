/// The stored data that a server uses to verify a password (RFC 5802 §3). It does not reveal the
/// password.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "crypto/digest/hash.h"

namespace dlog::sasl {

/// The values are those of the Kafka protocol (KIP-554).
enum class ScramMechanism : std::uint8_t { kSha256 = 1, kSha512 = 2 };

/// The name that clients use, such as `SCRAM-SHA-256`.
[[nodiscard]] std::string_view name_of(ScramMechanism mechanism);
[[nodiscard]] std::optional<ScramMechanism> scram_mechanism(std::string_view name);
[[nodiscard]] constexpr digest::Hash hash_of(ScramMechanism mechanism) {
    return mechanism == ScramMechanism::kSha256 ? digest::Hash::kSha256 : digest::Hash::kSha512;
}

/// Kafka accepts iteration counts between these bounds, and uses the lower one itself.
inline constexpr std::uint32_t kScramIterationsMin = 4'096;
inline constexpr std::uint32_t kScramIterationsMax = 16'384;

/// A stored credential. Its keys are as long as the mechanism's hash.
struct ScramCredential {
    digest::Bytes salt;
    digest::Bytes stored_key;
    digest::Bytes server_key;
    std::uint32_t iterations = 0;

    bool operator==(const ScramCredential&) const = default;
};

/// Takes a few milliseconds, depending on `iterations`. `salt` must be at least 16 random bytes.
[[nodiscard]] ScramCredential make_scram_credential(ScramMechanism mechanism, ByteView password,
                                                    ByteView salt, std::uint32_t iterations);

/// Takes the PBKDF2 output instead of the password, as admin clients send it (KIP-554).
[[nodiscard]] ScramCredential make_scram_credential_of_salted(ScramMechanism mechanism,
                                                              ByteView salted_password,
                                                              ByteView salt,
                                                              std::uint32_t iterations);

/// Returns true if the password matches the credential. As slow as make_scram_credential.
[[nodiscard]] bool is_password(ScramMechanism mechanism, const ScramCredential& credential,
                               ByteView password);

}  // namespace dlog::sasl
