/// Users and their SCRAM credentials (KIP-554, RFC 5802).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "access/prefix_map.h"
#include "metadata/controller.h"
#include "sasl/scram_credential.h"

namespace dlog::metadata {

/// The maximum sizes of a user name and of a salt.
inline constexpr std::size_t kUserNameBytesMax = 1'000;
inline constexpr std::size_t kSaltBytesMax = 1'000;

/// A user's credentials by mechanism; never empty.
using ScramCredentials = std::map<sasl::ScramMechanism, sasl::ScramCredential>;
using ScramUsers = access::PrefixMap<ScramCredentials>;

struct ScramDeletion {
    std::string user;
    std::int8_t mechanism = 0;  ///< Not yet validated.
};

struct ScramUpsertion {
    std::string user;
    std::int8_t mechanism = 0;  ///< Not yet validated.
    std::int32_t iterations = 0;
    std::string salt;
    /// The password after PBKDF2.
    std::string salted_password;
};

struct AlterUserScramCredentials {
    std::vector<ScramDeletion> deletions;
    std::vector<ScramUpsertion> upsertions;
};

/// One result per user, in order of first appearance. The changes to a user are atomic. Kafka's
/// codes: kDuplicateResource for a duplicate mechanism, kUnsupportedSaslMechanism,
/// kUnacceptableCredential, kResourceNotFound for a deletion.
using AlterUserScramCredentialsReply = std::vector<std::pair<std::string, Rejection>>;

[[nodiscard]] Decision<AlterUserScramCredentialsReply> decide(
    const State& state, const AlterUserScramCredentials& request);

[[nodiscard]] ScramCredentialRecord credential_record(std::string user,
                                                      sasl::ScramMechanism mechanism,
                                                      const sasl::ScramCredential& credential);
/// Returns the users with the record applied.
[[nodiscard]] ScramUsers with_record(ScramUsers users, const ScramCredentialRecord& record);

}  // namespace dlog::metadata
