/// Credentials and signing keys that come from a backup or from another cluster.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "metadata/controller.h"
#include "metadata/signing_keys.h"

namespace dlog::metadata {

/// The maximum number of signing keys imported from other clusters. Every metadata snapshot
/// contains each key with its whole rotation history.
inline constexpr std::size_t kAdoptedKeysMax = 64;

/// A log signing key to import. The caller must have verified its signed rotation statements
/// (notes), and that the seed belongs to the newest key.
struct ImportedKey {
    /// The cluster that the key belongs to. Empty for this cluster's own key, which another cluster
    /// may have rotated in the meantime.
    std::string cluster_id;
    AdoptedKey key;
};

struct ImportSecrets {
    std::vector<ScramCredentialRecord> credentials = {};
    std::vector<ImportedKey> keys = {};
};

/// Returns one result per credential, then one per signing key. The code is kNone also if the
/// cluster already has the item or a later rotation of the key. Errors: kUnacceptableCredential;
/// kPolicyViolation if a key's rotation history conflicts with the known one or there are too many
/// keys; kDuplicateResource; kUnsupportedVersion.
[[nodiscard]] Decision<std::vector<Rejection>> decide(const State& state,
                                                      const ImportSecrets& request);

[[nodiscard]] AdoptedKeyRecord adopted_key_record(std::string cluster_id, const AdoptedKey& key);

}  // namespace dlog::metadata
