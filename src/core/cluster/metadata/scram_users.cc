#include "metadata/scram_users.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <string_view>

#include "access/tenant.h"
#include "base/bytes.h"
#include "crypto/digest/hash.h"
#include "metadata/state.h"
#include "sasl/saslprep.h"

namespace dlog::metadata {

using protocol::ErrorCode;
using sasl::ScramMechanism;

namespace {

std::optional<ScramMechanism> mechanism_of(std::int8_t number) {
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
        if (number == static_cast<std::int8_t>(mechanism)) return mechanism;
    }
    return std::nullopt;
}

digest::Bytes bytes_of(std::string_view text) {
    const ByteView bytes = as_bytes(text);
    return {bytes.begin(), bytes.end()};
}

/// The changes of one user.
struct UserAlteration {
    Rejection rejection = {};
    std::set<std::int8_t> mechanisms = {};
    std::vector<Record> records = {};
};

Rejection check_user_and_mechanism(const std::string& user, std::int8_t mechanism) {
    if (user.empty()) {
        return {ErrorCode::kUnacceptableCredential, "Username must not be empty"};
    }
    if (user.size() > kUserNameBytesMax) {
        return {ErrorCode::kUnacceptableCredential,
                "A username can have at most " + std::to_string(kUserNameBytesMax) + " bytes."};
    }
    if (!mechanism_of(mechanism)) {
        return {ErrorCode::kUnsupportedSaslMechanism, "Unknown SCRAM mechanism"};
    }
    return {};
}

Rejection check_credential_deletion(const State& state, const ScramDeletion& deletion) {
    const ScramCredentials* const there = state.scram_users().find(deletion.user);
    if (there != nullptr && there->contains(*mechanism_of(deletion.mechanism))) return {};
    return {ErrorCode::kResourceNotFound,
            "Attempt to delete a user credential that does not exist"};
}

Rejection check_upsertion(const ScramUpsertion& upsertion) {
    const auto reject = [](std::string message) {
        return Rejection{ErrorCode::kUnacceptableCredential, std::move(message)};
    };
    // No SASL mechanism can carry such a name. An existing one can still be deleted.
    if (upsertion.user.contains('\0')) return reject("A username must not contain a zero byte.");
    if (upsertion.iterations < static_cast<std::int32_t>(sasl::kScramIterationsMin)) {
        return reject("Too few iterations");
    }
    if (upsertion.iterations > static_cast<std::int32_t>(sasl::kScramIterationsMax)) {
        return reject("Too many iterations");
    }
    if (upsertion.salt.empty() || upsertion.salt.size() > kSaltBytesMax) {
        return reject("A salt must have 1 to " + std::to_string(kSaltBytesMax) + " bytes.");
    }
    if (upsertion.salted_password.empty()) return reject("The salted password is empty.");
    return {};
}

ScramCredentialRecord credential_removal(const ScramDeletion& deletion) {
    return {.user = deletion.user, .mechanism = deletion.mechanism, .is_removed = true};
}

ScramCredentialRecord record_of(const ScramUpsertion& upsertion) {
    const ScramMechanism mechanism = *mechanism_of(upsertion.mechanism);
    return credential_record(
        upsertion.user, mechanism,
        sasl::make_scram_credential_of_salted(mechanism, as_bytes(upsertion.salted_password),
                                              as_bytes(upsertion.salt),
                                              static_cast<std::uint32_t>(upsertion.iterations)));
}

Rejection check_dual_upsertion(const ScramUpsertion& upsertion) {
    if (upsertion.salted_password.size() != sasl::kDualKeyBytes)
        return {ErrorCode::kUnacceptableCredential, "Two salted passwords must have 64 bytes."};
    return check_upsertion(upsertion);
}

ScramCredentialRecord dual_record_of(const ScramUpsertion& upsertion) {
    return credential_record(
        upsertion.user, ScramMechanism::kSha256,
        sasl::make_dual_credential(as_bytes(upsertion.salted_password), as_bytes(upsertion.salt),
                                   static_cast<std::uint32_t>(upsertion.iterations)));
}

/// The alterations of one request, by user.
class Alterations {
  public:
    /// Once the user and mechanism are valid, `check` validates the rest of the change and `make`
    /// builds its record.
    template <class Change, class Check, class Make>
    void add(const Change& change, Check check, Make make) {
        const auto [place, is_new] = places_.emplace(change.user, all_.size());
        if (is_new) all_.emplace_back(change.user, UserAlteration());
        UserAlteration& user = all_[place->second].second;
        if (user.rejection.code != ErrorCode::kNone) return;
        user.rejection = check_user_and_mechanism(change.user, change.mechanism);
        if (user.rejection.code != ErrorCode::kNone) return;
        if (!user.mechanisms.insert(change.mechanism).second) {
            user.rejection = {ErrorCode::kDuplicateResource,
                              "A user credential cannot be altered twice in the same request"};
        } else {
            user.rejection = check(change);
        }
        if (user.rejection.code == ErrorCode::kNone) user.records.emplace_back(make(change));
    }

    [[nodiscard]] Decision<AlterUserScramCredentialsReply> decision() && {
        Decision<AlterUserScramCredentialsReply> decision;
        for (auto& [name, user] : all_) {
            if (user.rejection.code == ErrorCode::kNone) {
                // Upsertions go first, so that a user who changes its mechanism keeps its id.
                std::ranges::partition(user.records, [](const Record& record) {
                    return !std::get<ScramCredentialRecord>(record).is_removed;
                });
                std::ranges::move(user.records, std::back_inserter(decision.records));
            }
            decision.reply.emplace_back(std::move(name), std::move(user.rejection));
        }
        return decision;
    }

  private:
    std::map<std::string, std::size_t> places_;
    std::vector<std::pair<std::string, UserAlteration>> all_;
};

}  // namespace

Decision<AlterUserScramCredentialsReply> decide(const State& state,
                                                const AlterUserScramCredentials& request) {
    Alterations alterations;
    for (const ScramDeletion& deletion : request.deletions) {
        alterations.add(
            deletion, [&](const auto& change) { return check_credential_deletion(state, change); },
            credential_removal);
    }
    for (ScramUpsertion upsertion : request.upsertions) {
        if (upsertion.mechanism != sasl::kDualSha256) {
            alterations.add(upsertion, check_upsertion, record_of);
            continue;
        }
        upsertion.mechanism = static_cast<std::int8_t>(ScramMechanism::kSha256);
        alterations.add(upsertion, check_dual_upsertion, dual_record_of);
    }
    auto decision = std::move(alterations).decision();
    if (!request.requester.empty() && user_id_of(state, request.requester) == 0) {
        for (auto& [user, outcome] : decision.reply)
            outcome = {ErrorCode::kClusterAuthorizationFailed, "Your user was deleted."};
        decision.records.clear();
    }
    revoke_tokens_of_deleted_users(state, decision.records);
    return decision;
}

void revoke_tokens_of_deleted_users(const State& state, std::vector<Record>& records) {
    ScramUsers left = state.scram_users();
    std::set<std::string, std::less<>> deleted;
    for (const Record& one : records) {
        const auto* const credential = std::get_if<ScramCredentialRecord>(&one);
        if (credential == nullptr) continue;
        left = with_record(std::move(left), *credential);
        if (left.find(credential->user) == nullptr) deleted.insert(credential->user);
    }
    if (deleted.empty()) return;
    const auto is_deleted = [&](std::string_view principal) {
        return deleted.contains(principal.substr(principal.find(':') + 1));
    };
    state.delegation_tokens().visit_all([&](std::string_view id, const DelegationToken& token) {
        if (is_deleted(token.owner) || is_deleted(token.requester))
            records.emplace_back(
                DelegationTokenRecord{.token_id = std::string(id), .is_removed = true});
        return true;
    });
}

ScramCredentialRecord credential_record(std::string user, ScramMechanism mechanism,
                                        const sasl::ScramCredential& credential) {
    return {.user = std::move(user),
            .mechanism = static_cast<std::int8_t>(mechanism),
            .iterations = static_cast<std::int32_t>(credential.iterations),
            .salt = std::string(as_text(credential.salt)),
            .stored_key = std::string(as_text(credential.stored_key)),
            .server_key = std::string(as_text(credential.server_key))};
}

std::int64_t user_id_of(const State& state, std::string_view user) {
    const ScramCredentials* const credentials = state.scram_users().find(user);
    return credentials == nullptr ? 0 : credentials->user_id;
}

std::int64_t password_id_of(const State& state, std::string_view user) {
    const ScramCredentials* const credentials = state.scram_users().find(user);
    if (credentials == nullptr) return 0;
    digest::Bytes sum;
    for (const auto& [mechanism, credential] : *credentials)
        sum = digest::hmac(digest::Hash::kSha256, credential.stored_key, sum);
    return load_big_endian<std::int64_t>(sum.data()) | 1;
}

bool is_deleted(const State& state, const access::Caller& caller) {
    if (caller.is_owner) return false;
    if (caller.password_id != 0 &&
        caller.password_id != password_id_of(state, caller.principal.name))
        return true;
    const std::string_view tenant = access::tenant_of(caller);
    return (!tenant.empty() && !state.tenants().contains(tenant)) ||
           (caller.user_id != 0 && caller.user_id != user_id_of(state, caller.principal.name));
}

bool may_change_own_password(const State& state, const access::Caller& caller) {
    return !caller.has_token && caller.claims.empty() && !caller.principal.is_anonymous() &&
           user_id_of(state, caller.principal.name) != 0 && !is_deleted(state, caller);
}

ScramUsers with_record(ScramUsers users, const ScramCredentialRecord& record) {
    const std::optional<ScramMechanism> mechanism = mechanism_of(record.mechanism);
    if (!mechanism) return users;
    const ScramCredentials* const known = users.find(record.user);
    ScramCredentials credentials = known == nullptr ? ScramCredentials() : *known;
    if (known == nullptr) {
        const digest::Bytes sum =
            digest::hash_of(digest::Hash::kSha256, as_bytes(record.stored_key));
        credentials.user_id =
            record.user_id != 0 ? record.user_id : load_big_endian<std::int64_t>(sum.data()) | 1;
    }
    if (record.is_removed) {
        credentials.erase(*mechanism);
    } else {
        credentials[*mechanism] = {.salt = bytes_of(record.salt),
                                   .stored_key = bytes_of(record.stored_key),
                                   .server_key = bytes_of(record.server_key),
                                   .iterations = static_cast<std::uint32_t>(record.iterations)};
    }
    if (credentials.empty()) {
        users.remove(record.user);
    } else {
        users.set(record.user, std::move(credentials));
    }
    return users;
}

}  // namespace dlog::metadata
