/// Transfers signing keys to another cluster, where they sign for mirrored or restored verified
/// topics.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "metadata/imported_secrets.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

struct KeyTexts {
    std::string chain;        ///< In the format of `merkle::KeyChain::text`.
    std::string private_key;  ///< The newest key, as `merkle::SignerKey::text`.
};

/// Returns the cluster's own key, if it has one yet, and all imported keys. A cluster's first key
/// is a hash of its secret, and does not reveal the secret.
[[nodiscard]] Result<std::vector<KeyTexts>> export_keys(node::Core& core);

/// Validates an imported key: the signatures of its chain, and that it is the chain's newest key.
[[nodiscard]] Result<metadata::ImportedKey> check_imported_key(node::Core& core,
                                                               std::string_view chain,
                                                               std::string_view private_key);

/// Generates the next key for each imported key that signs for a topic promoted in this cluster.
/// The other imported keys are still rotated by their source cluster.
[[nodiscard]] Result<metadata::ImportSecrets> generate_adopted_keys(const node::Core& core);

}  // namespace dlog::ledger
