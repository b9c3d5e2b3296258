/// Signing keys on their way from one cluster to another, where they sign for the copies of
/// verified topics.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ledger/signed_head.h"
#include "metadata/imported_secrets.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

struct KeyTexts {
    std::string chain;        ///< `proof::KeyChain::text`
    std::string private_key;  ///< `proof::SignerKey::text`, of the newest key
};

/// Returns the cluster's own key, if it has one yet, and all that it has adopted. The first key of
/// a cluster is a hash of its secret, and does not give the secret away.
[[nodiscard]] Result<std::vector<KeyTexts>> export_keys(node::Core& core);

/// Checks a key from outside: the signatures of its chain, and that it is the chain's newest.
[[nodiscard]] Result<metadata::ImportedKey> check_imported_key(node::Core& core,
                                                               std::string_view chain,
                                                               std::string_view private_key);

/// Draws the next key for each adopted one that signs for a promoted topic. The others still follow
/// the changes at their source.
[[nodiscard]] Result<metadata::ImportSecrets> draw_adopted_keys(const node::Core& core);

}  // namespace dlog::ledger
