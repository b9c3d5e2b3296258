#include "proofs/node/ledger/key_transfer.h"

#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "metadata/copy_origin.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/signing_keys.h"

namespace dlog::ledger {

namespace {

constexpr std::size_t kClusterIdBytesMax = 255;

/// Returns the source clusters whose keys sign for promoted topics in this cluster.
std::set<std::string> promoted_origins(const node::MetadataSnapshot& view) {
    std::set<std::string> clusters;
    for (const auto& [id, topic] : view.topics()) {
        if (!topic->config.verification || topic->config.is_copy) continue;
        const auto origin = metadata::copy_origin_of(topic->first_name(), topic->topic->configs);
        if (origin) clusters.insert(origin->cluster_id);
    }
    return clusters;
}

}  // namespace

Result<std::vector<KeyTexts>> export_keys(node::Core& core) {
    const metadata::State& state = core.view->state();
    std::vector<std::string> clusters;
    if (!state.secret().empty()) clusters.push_back(core.shared.dir.meta.cluster_id);
    for (const auto& [cluster, key] : state.adopted_keys()) clusters.push_back(cluster);
    std::vector<KeyTexts> keys;
    for (const std::string& cluster : clusters) {
        DLOG_TRY_ASSIGN(const KeyChainPtr chain, core.part<Ledgers>().keys().get(cluster));
        DLOG_TRY_ASSIGN(const Signer signer, signer_for(core, cluster));
        if (!signer.local()) continue;
        keys.push_back({.chain = chain->text(), .private_key = signer.local()->text()});
    }
    return keys;
}

Result<metadata::ImportedKey> check_imported_key(node::Core& core, std::string_view chain_text,
                                                 std::string_view private_key) {
    const auto chain = merkle::KeyChain::parse(chain_text);
    if (!chain) return unexpected("its public keys are corrupt: " + chain.error().reason);
    const auto signer = merkle::SignerKey::parse(private_key);
    if (!signer || signer->verifier() != chain->newest()) {
        return unexpected(std::string("its private key does not match its newest public key"));
    }
    const std::string& cluster = chain->first().name();
    if (cluster.contains('/') || cluster.size() > kClusterIdBytesMax) {
        return unexpected(std::string("its name is not a cluster id"));
    }
    metadata::ImportedKey imported{.cluster_id = cluster,
                                   .key = {.first_key = chain->first().text(), .keys = {}}};
    imported.key.keys.seed = as_text(signer->seed());
    for (const merkle::KeyRotation& rotation : chain->rotations()) {
        imported.key.keys.notes.push_back(rotation.note);
    }
    if (cluster != core.shared.dir.meta.cluster_id) return imported;
    DLOG_TRY_ASSIGN(const KeyChainPtr own, core.part<Ledgers>().keys().get(cluster));
    if (own->first() != chain->first()) {
        return unexpected(std::string("it has this cluster's name, but is not this cluster's key"));
    }
    imported.cluster_id.clear();
    return imported;
}

Result<metadata::ImportSecrets> generate_adopted_keys(const node::Core& core) {
    metadata::ImportSecrets drawn;
    const metadata::AdoptedKeys& adopted = core.view->state().adopted_keys();
    if (adopted.empty()) return drawn;
    for (const std::string& cluster : promoted_origins(*core.view)) {
        const auto known = adopted.find(cluster);
        if (known == adopted.end()) continue;
        metadata::AdoptedKey key = *known->second;
        if (key.keys.notes.size() >= metadata::kLogKeyRotationsMax) {
            return unexpected("the key of cluster " + cluster +
                              " has reached its limit of rotations");
        }
        DLOG_TRY_ASSIGN(const Signer before, signer_for(core, cluster));
        const auto seed = random_bytes<digest::SigningKey::kSeedBytes>(core.ports.entropy);
        const auto after = merkle::SignerKey::make(merkle::KeyKind::kLog, cluster, seed);
        if (!after) return unexpected(after.error().reason);
        key.keys.seed = as_text(seed);
        key.keys.notes.push_back(
            merkle::sign_key_rotation(before.local().value(), *after, core.shard.wall_now()));
        drawn.keys.push_back({.cluster_id = cluster, .key = std::move(key)});
    }
    return drawn;
}

}  // namespace dlog::ledger
