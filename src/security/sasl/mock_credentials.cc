#include "sasl/mock_credentials.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "digest/hash.h"

namespace dlog::sasl {

namespace {

/// Kafka's tools make salts of these; dlog and most clients use any bytes.
constexpr std::string_view kKafkaLetters = "0123456789abcdefghijklmnopqrstuvwxyz";

/// The values from which one false credential is derived.
struct Source {
    ScramMechanism mechanism;
    std::string_view name;
    ByteView key;

    /// Looks random, and is the same for the same purpose.
    [[nodiscard]] digest::Bytes derive(std::string_view purpose) const {
        std::string text(name_of(mechanism));
        text.append(" ").append(purpose).append(" ").append(name);
        return digest::hmac(hash_of(mechanism), key, as_bytes(text));
    }
};

/// By rendezvous hashing (Thaler and Ravishankar 1998), as each name has to keep its example.
const ScramCredential* choose(std::string_view name, ByteView key,
                              std::span<const ScramCredential* const> examples) {
    const ScramCredential* chosen = nullptr;
    digest::Bytes heaviest;
    for (const ScramCredential* const example : examples) {
        std::string text(as_text(example->salt));
        text += name;
        digest::Bytes weight = digest::hmac(digest::Hash::kSha256, key, as_bytes(text));
        if (chosen != nullptr && weight < heaviest) continue;
        heaviest = std::move(weight);
        chosen = example;
    }
    return chosen;
}

/// A salt that the maker of `example` could have made. If the example changes its kind, the salt
/// becomes another one, as it does when a user gets another password.
digest::Bytes salt_like(ByteView example, const Source& source) {
    const bool has_letters = std::ranges::all_of(
        example, [](std::uint8_t byte) { return kKafkaLetters.contains(static_cast<char>(byte)); });
    const std::string kind =
        "salt " + std::to_string(example.size()) + (has_letters ? " letters " : " bytes ");
    digest::Bytes salt;
    for (int block = 0; salt.size() < example.size(); ++block) {
        const digest::Bytes more = source.derive(kind + std::to_string(block));
        salt.insert(salt.end(), more.begin(), more.end());
    }
    salt.resize(example.size());
    if (!has_letters) return salt;
    for (std::uint8_t& byte : salt) {
        byte = static_cast<std::uint8_t>(kKafkaLetters[byte % kKafkaLetters.size()]);
    }
    return salt;
}

}  // namespace

ScramCredential disguise(ScramMechanism mechanism, std::string_view name, ByteView key,
                         std::span<const ScramCredential* const> examples) {
    static const ScramCredential kOwn{.salt = digest::Bytes(kSaltBytes, std::uint8_t{0}),
                                      .stored_key = {},
                                      .server_key = {},
                                      .iterations = kScramIterationsMin};
    const ScramCredential* const chosen = choose(name, key, examples);
    const ScramCredential& example = chosen == nullptr ? kOwn : *chosen;
    const Source source{.mechanism = mechanism, .name = name, .key = key};
    return {.salt = salt_like(example.salt, source),
            .stored_key = source.derive("stored"),
            .server_key = source.derive("server"),
            .iterations = example.iterations};
}

ScramCredential disguise_token(ScramMechanism mechanism, std::string_view id, ByteView key) {
    const Source source{.mechanism = mechanism, .name = id, .key = key};
    digest::Bytes salt = source.derive("token's salt");
    salt.resize(kTokenSaltBytes);
    return make_scram_credential(mechanism, source.derive("token"), salt, kScramIterationsMin);
}

}  // namespace dlog::sasl
