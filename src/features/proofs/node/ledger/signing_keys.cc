#include "proofs/node/ledger/signing_keys.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "crypto/digest/hash.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/entropy.h"

namespace dlog::ledger {

namespace {

Result<Signer> make_signer(std::string_view name, ByteView seed) {
    auto signer = merkle::SignerKey::make(merkle::KeyKind::kLog, name, seed);
    if (!signer) return unexpected(signer.error().reason);
    return Signer(*std::move(signer));
}

/// Derives the first key from the cluster secret. Later keys are random, so the secret alone does
/// not reveal them.
Result<Signer> first_signer(const metadata::State& state, std::string_view name) {
    if (state.secret().empty()) {
        return unexpected(std::string("the cluster has no signing key until it is formed"));
    }
    return make_signer(name, digest::hmac(digest::Hash::kSha256, as_bytes(state.secret()),
                                          as_bytes(std::string_view("the key of logs, 1"))));
}

/// Returns null unless the name starts with the id of a cluster whose key was imported.
const metadata::AdoptedKeys::value_type* find_adopted(const metadata::State& state,
                                                      std::string_view name) {
    const auto found = state.adopted_keys().find(name.substr(0, name.find('/')));
    return found == state.adopted_keys().end() ? nullptr : &*found;
}

Result<KeyChainPtr> make_chain(const merkle::VerifierKey& first, const metadata::LogKeys* keys) {
    merkle::KeyChain chain(first);
    for (std::size_t i = 0; keys != nullptr && i < keys->notes.size(); ++i) {
        const auto added = chain.add(keys->notes[i]);
        if (!added) return unexpected("a log signing key is corrupt: " + added.error().reason);
    }
    return std::make_shared<const merkle::KeyChain>(std::move(chain));
}

}  // namespace

Result<Signer> signer_for(const node::Core& core, std::string_view name) {
    const metadata::State& state = core.view->state();
    if (const auto* const adopted = find_adopted(state, name)) {
        return make_signer(name, as_bytes(adopted->second->keys.seed));
    }
    const metadata::LogKeysPtr& keys = state.log_keys();
    if (keys == nullptr) return first_signer(state, name);
    if (!keys->seed.empty()) return make_signer(name, as_bytes(keys->seed));
    const auto rotation = merkle::parse_key_rotation(keys->notes.back());
    const auto key = rotation ? rotation->after.for_origin(name) : std::nullopt;
    if (!key) return unexpected("the key in the HSM cannot sign for " + std::string(name));
    return Signer(*key);
}

port::Task<Result<metadata::RotateLogKey>> generate_log_key(const node::Core* core) {
    const std::string cluster = core->shared.dir.meta.cluster_id;
    DLOG_CO_TRY_ASSIGN(const Signer before, signer_for(*core, cluster));
    const metadata::LogKeysPtr keys = core->view->state().log_keys();
    auto after =
        make_signer(cluster, random_bytes<digest::SigningKey::kSeedBytes>(core->ports.entropy));
    if (core->config.proofs.uses_hsm(node::Hsm::Role::kCluster))
        after = co_await Signer::in_hsm(core, node::Hsm::Role::kCluster, cluster);
    DLOG_CO_TRY(after);
    const auto names_key = [&](const auto& note) {
        return note.contains(after->verifier().text());
    };
    if (keys != nullptr && std::ranges::any_of(keys->notes, names_key))
        co_return unexpected("the first key in proofs.signing.key has been used: add a new one");
    const Timestamp now = core->shard.wall_now();
    merkle::Note note = merkle::key_rotation_note(before.verifier(), after->verifier(), now);
    DLOG_CO_TRY(co_await before.sign(core, &note, now));
    DLOG_CO_TRY(co_await after->sign(core, &note, now));
    co_return metadata::RotateLogKey{
        .number = static_cast<std::int32_t>(keys == nullptr ? 1 : keys->notes.size() + 1),
        .seed = after->local() ? std::string(as_text(after->local()->seed())) : "",
        .note = note.to_text()};
}

Result<KeyChainPtr> LogKeyChain::get(std::string_view name) {
    const metadata::State& state = core_.view->state();
    if (const auto* const adopted = find_adopted(state, name)) {
        const auto& [cluster_id, key] = *adopted;
        Adopted& known = adopted_[cluster_id];
        if (known.key == key) return known.chain;
        const auto first = merkle::VerifierKey::parse(key->first_key);
        if (!first) return unexpected("a log signing key is corrupt: " + first.error().reason);
        DLOG_TRY_ASSIGN(known.chain, make_chain(*first, &key->keys));
        known.key = key;
        return known.chain;
    }
    if (chain_ != nullptr && keys_ == state.log_keys()) return chain_;
    DLOG_TRY_ASSIGN(const Signer first, first_signer(state, core_.shared.dir.meta.cluster_id));
    DLOG_TRY_ASSIGN(chain_, make_chain(first.verifier(), state.log_keys().get()));
    keys_ = state.log_keys();
    return chain_;
}

}  // namespace dlog::ledger
