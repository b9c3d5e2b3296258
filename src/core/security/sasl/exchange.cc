#include "sasl/exchange.h"

#include "sasl/mock_credentials.h"

namespace dlog::sasl {

std::string_view name_of(Mechanism mechanism) {
    switch (mechanism) {
        case Mechanism::kPlain:
            return "PLAIN";
        case Mechanism::kScramSha256:
            return name_of(ScramMechanism::kSha256);
        case Mechanism::kScramSha512:
            return name_of(ScramMechanism::kSha512);
        case Mechanism::kOauthBearer:
            return "OAUTHBEARER";
    }
    return "";
}

std::optional<Mechanism> mechanism_of(std::string_view name) {
    for (const Mechanism mechanism : kMechanisms) {
        if (name == name_of(mechanism)) return mechanism;
    }
    return std::nullopt;
}

ScramCredential find_or_mock(const Users& users, ScramMechanism mechanism, std::string_view name) {
    // Compute the mock credential for known users too, to avoid a timing difference.
    ScramCredential credential = disguise(mechanism, name, users.mock_key(), {});
    if (auto known = users.find(mechanism, name)) credential = *std::move(known);
    return credential;
}

}  // namespace dlog::sasl
