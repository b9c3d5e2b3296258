/// Credentials and signing keys that come from a backup or from another cluster.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "metadata/controller.h"
#include "metadata/log_keys.h"
#include "metadata/records.h"

namespace dlog::metadata {

/// Each key goes into every snapshot, with all its notes.
inline constexpr std::size_t kAdoptedKeysMax = 64;

/// The caller has checked the signatures of the notes, and that the seed is the newest key's.
struct ImportedKey {
    /// Empty for this cluster's own key, which another cluster may have changed meanwhile.
    std::string cluster_id;
    AdoptedKey key;
};

struct ImportSecrets {
    std::vector<ScramCredentialRecord> credentials = {};
    std::vector<ImportedKey> keys = {};
};

/// One refusal for each credential, and then one for each key. kNone also if the cluster has it
/// already, or has a later key of the same chain. kUnacceptableCredential; kPolicyViolation for a
/// key whose chain has parted from the known one, and for one too many; kDuplicateResource;
/// kUnsupportedVersion.
[[nodiscard]] Decision<std::vector<Refusal>> decide(const State& state,
                                                    const ImportSecrets& request);

[[nodiscard]] AdoptedKeyRecord adopted_key_record(std::string cluster_id, const AdoptedKey& key);

}  // namespace dlog::metadata
