#include "metadata/imported_secrets.h"

#include <algorithm>
#include <set>
#include <utility>

#include "metadata/scram_users.h"
#include "metadata/state.h"
#include "sasl/saslprep.h"

namespace dlog::metadata {

using protocol::ErrorCode;
using sasl::ScramMechanism;

namespace {

/// Returns the key size of a SCRAM mechanism, or 0 for an unknown mechanism.
std::size_t key_bytes_of(std::int8_t mechanism) {
    if (mechanism == std::to_underlying(ScramMechanism::kSha256)) return 32;
    return mechanism == std::to_underlying(ScramMechanism::kSha512) ? 64 : 0;
}

bool is_dual(const ScramCredentialRecord& one) {
    return one.mechanism == std::to_underlying(ScramMechanism::kSha256) &&
           one.stored_key.size() == sasl::kDualKeyBytes;
}

bool is_acceptable(const ScramCredentialRecord& one) {
    const std::size_t key_bytes = is_dual(one) ? sasl::kDualKeyBytes : key_bytes_of(one.mechanism);
    return key_bytes > 0 && !one.is_removed && !one.user.empty() && !one.user.contains('\0') &&
           one.user.size() <= kUserNameBytesMax && !one.salt.empty() &&
           one.salt.size() <= kSaltBytesMax && one.stored_key.size() == key_bytes &&
           one.server_key.size() == key_bytes &&
           std::cmp_greater_equal(one.iterations, sasl::kScramIterationsMin) &&
           std::cmp_less_equal(one.iterations, sasl::kScramIterationsMax);
}

Rejection add_credential(const State& state, const ScramCredentialRecord& one,
                         std::vector<Record>& records) {
    if (!is_acceptable(one)) {
        return {ErrorCode::kUnacceptableCredential,
                "Invalid user name, mechanism, iterations, salt or keys."};
    }
    const ScramCredentials* const known = state.scram_users().find(one.user);
    const ScramUsers changed = with_record(state.scram_users(), one);
    if (known == nullptr || *known != *changed.find(one.user)) records.emplace_back(one);
    return {};
}

/// Returns true if the shorter of two key rotation histories is a prefix of the longer one.
bool agree(const std::vector<std::string>& one, const std::vector<std::string>& other) {
    const auto [left, right] = std::ranges::mismatch(one, other);
    return left == one.end() || right == other.end();
}

Rejection parted() {
    return {ErrorCode::kPolicyViolation,
            "The key was rotated both here and at its source; the local key is kept."};
}

Rejection add_own_key(const State& state, const LogKeys& keys, std::vector<Record>& records) {
    const LogKeys known = state.log_keys() == nullptr ? LogKeys{} : *state.log_keys();
    if (!agree(known.notes, keys.notes)) return parted();
    for (std::size_t i = known.notes.size(); i < keys.notes.size(); ++i) {
        LogKeyRecord record;
        record.number = static_cast<std::int32_t>(i + 1);
        if (i + 1 == keys.notes.size()) record.seed = keys.seed;
        record.note = keys.notes[i];
        records.emplace_back(std::move(record));
    }
    return {};
}

/// `count` is the number of other clusters' signing keys that are stored, including those added so
/// far by this request.
Rejection add_other_key(const State& state, const ImportedKey& one, std::size_t& count,
                        std::vector<Record>& records) {
    const auto found = state.adopted_keys().find(one.cluster_id);
    if (found == state.adopted_keys().end()) {
        if (count >= kAdoptedKeysMax) {
            return {ErrorCode::kPolicyViolation, "The cluster already has the keys of " +
                                                     std::to_string(kAdoptedKeysMax) +
                                                     " other clusters, the maximum."};
        }
        ++count;
    } else {
        const AdoptedKey& known = *found->second;
        if (known.first_key != one.key.first_key || !agree(known.keys.notes, one.key.keys.notes)) {
            return parted();
        }
        if (one.key.keys.notes.size() <= known.keys.notes.size()) return {};
    }
    records.emplace_back(adopted_key_record(one.cluster_id, one.key));
    return {};
}

}  // namespace

Decision<std::vector<Rejection>> decide(const State& state, const ImportSecrets& request) {
    Decision<std::vector<Rejection>> decision;
    for (const ScramCredentialRecord& one : request.credentials) {
        decision.reply.push_back(add_credential(state, one, decision.records));
    }
    std::set<std::string> clusters;
    std::size_t count = state.adopted_keys().size();
    for (const ImportedKey& one : request.keys) {
        if (!clusters.insert(one.cluster_id).second) {
            decision.reply.push_back(
                {ErrorCode::kDuplicateResource, "The request has two keys for the same cluster."});
        } else if (one.cluster_id.empty()) {
            decision.reply.push_back(add_own_key(state, one.key.keys, decision.records));
        } else {
            decision.reply.push_back(add_other_key(state, one, count, decision.records));
        }
    }
    return decision;
}

AdoptedKeyRecord adopted_key_record(std::string cluster_id, const AdoptedKey& key) {
    AdoptedKeyRecord record;
    record.cluster_id = std::move(cluster_id);
    record.first_key = key.first_key;
    record.seed = key.keys.seed;
    record.notes = key.keys.notes;
    return record;
}

}  // namespace dlog::metadata
