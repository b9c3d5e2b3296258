/// Users and their SCRAM credentials (KIP-554, RFC 5802).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "access/prefix_map.h"
#include "access/principal.h"
#include "metadata/controller.h"
#include "sasl/scram_credential.h"

namespace dlog::metadata {

/// The maximum sizes of a user name and of a salt.
inline constexpr std::size_t kUserNameBytesMax = 1'000;
inline constexpr std::size_t kSaltBytesMax = 1'000;

/// A user's credentials by mechanism; never empty.
struct ScramCredentials : std::map<sasl::ScramMechanism, sasl::ScramCredential> {
    /// Survives a change of the password, but differs if the user is created again. Never 0.
    std::int64_t user_id = 0;
};
using ScramUsers = access::PrefixMap<ScramCredentials>;

/// Returns 0 if there is no such user.
[[nodiscard]] std::int64_t user_id_of(const State& state, std::string_view user);
/// Like `user_id_of`, but differs after a change of the password.
[[nodiscard]] std::int64_t password_id_of(const State& state, std::string_view user);
/// True if the caller's user or tenant was deleted after it authenticated, or its `password_id` is
/// outdated. Its sessions must end.
[[nodiscard]] bool is_deleted(const State& state, const access::Caller& caller);
/// True for a user with a password who has not authenticated with a token. A token expires, so it
/// must not be exchanged for a password.
[[nodiscard]] bool may_change_own_password(const State& state, const access::Caller& caller);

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
    /// If set, this user must still exist. Otherwise a queued change of its own password would undo
    /// its deletion.
    std::string requester = {};
};

/// One result per user, in order of first appearance. The changes to a user are atomic. Kafka's
/// codes: kDuplicateResource for a duplicate mechanism, kUnsupportedSaslMechanism,
/// kUnacceptableCredential, kResourceNotFound for a deletion.
using AlterUserScramCredentialsReply = std::vector<std::pair<std::string, Rejection>>;

[[nodiscard]] Decision<AlterUserScramCredentialsReply> decide(
    const State& state, const AlterUserScramCredentials& request);

/// Appends the revocation of the tokens that a user whom the records delete owns or has requested:
/// it knows their passwords.
void revoke_tokens_of_deleted_users(const State& state, std::vector<Record>& records);

[[nodiscard]] ScramCredentialRecord credential_record(std::string user,
                                                      sasl::ScramMechanism mechanism,
                                                      const sasl::ScramCredential& credential);
/// Returns the users with the record applied.
[[nodiscard]] ScramUsers with_record(ScramUsers users, const ScramCredentialRecord& record);

}  // namespace dlog::metadata
