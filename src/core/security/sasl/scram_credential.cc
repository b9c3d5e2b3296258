#include "sasl/scram_credential.h"

#include "sasl/saslprep.h"

namespace dlog::sasl {

std::string_view name_of(ScramMechanism mechanism) {
    return mechanism == ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> scram_mechanism(std::string_view name) {
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
        if (name == name_of(mechanism)) return mechanism;
    }
    return std::nullopt;
}

ScramCredential make_scram_credential(ScramMechanism mechanism, ByteView password, ByteView salt,
                                      std::uint32_t iterations) {
    const digest::Bytes salted = digest::pbkdf2(hash_of(mechanism), password, salt, iterations);
    return make_scram_credential_of_salted(mechanism, salted, salt, iterations);
}

ScramCredential make_scram_credential_of_salted(ScramMechanism mechanism, ByteView salted_password,
                                                ByteView salt, std::uint32_t iterations) {
    const digest::Hash hash = hash_of(mechanism);
    const digest::Bytes client_key = digest::hmac(hash, salted_password, as_bytes("Client Key"));
    return {.salt = {salt.begin(), salt.end()},
            .stored_key = digest::hash_of(hash, client_key),
            .server_key = digest::hmac(hash, salted_password, as_bytes("Server Key")),
            .iterations = iterations};
}

bool is_password(ScramMechanism mechanism, const ScramCredential& credential, ByteView password) {
    const ScramCredential made =
        make_scram_credential(mechanism, password, credential.salt, credential.iterations);
    bool matches = false;
    for (const ScramKeys& keys : key_forms(mechanism, credential))
        matches |= digest::equal_in_constant_time(made.stored_key, keys.stored_key);
    return matches;
}

}  // namespace dlog::sasl
