#include "proofs/node/ledger/signer.h"

#include "base/result.h"
#include "node/core.h"

namespace dlog::ledger {

port::Task<Result<Signer>> Signer::in_hsm(const node::Core* core, node::Hsm::Role role,
                                          std::string name) {
    const auto bytes = co_await core->config.proofs.hsm->public_key(&core->ports.spawn, role);
    if (!bytes) co_return unexpected("cannot read the key in the HSM: " + bytes.error());
    const auto kind =
        role == node::Hsm::Role::kNode ? merkle::KeyKind::kWitness : merkle::KeyKind::kLog;
    const auto key = merkle::VerifierKey::make(kind, name, as_bytes(*bytes));
    if (!key) co_return unexpected(key.error().reason);
    co_return Signer(*key);
}

port::Task<Result<void>> Signer::sign(const node::Core* core, merkle::Note* note,
                                      Timestamp now) const {
    if (local_) {
        note->sign(*local_, now);
        co_return {};
    }
    node::Hsm* const hsm = core->config.proofs.hsm;
    if (hsm == nullptr)
        co_return unexpected("the signing key is in an HSM: set proofs.signing.key");
    const std::string message = note->message_for(verifier_, now);
    const auto signature =
        co_await hsm->sign(&core->ports.spawn, std::string(as_text(verifier_.key())), message);
    if (!signature) co_return unexpected("the HSM cannot sign: " + signature.error());
    if (!verifier_.verifies(message, as_bytes(*signature)))
        co_return unexpected("the HSM's private key does not match its public key");
    note->add_signature(verifier_, now, as_bytes(*signature));
    co_return {};
}

}  // namespace dlog::ledger
