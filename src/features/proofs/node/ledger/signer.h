/// A signing key that is in memory or in a hardware security module.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "merkle/keys.h"
#include "merkle/note.h"
#include "node/proof_config.h"
#include "port/task.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

class Signer {
  public:
    explicit Signer(merkle::SignerKey key) : verifier_(key.verifier()), local_(std::move(key)) {}
    /// The private key is in the HSM.
    explicit Signer(merkle::VerifierKey key) : verifier_(std::move(key)) {}
    /// Returns the key that the node's configuration has for the role, under this name.
    [[nodiscard]] static port::Task<Result<Signer>> in_hsm(const node::Core* core,
                                                           node::Hsm::Role role, std::string name);

    [[nodiscard]] const merkle::VerifierKey& verifier() const { return verifier_; }
    /// Empty if the private key is in the HSM.
    [[nodiscard]] const std::optional<merkle::SignerKey>& local() const { return local_; }
    /// Like `Note::sign`. It suspends and can fail only for a key in the HSM.
    [[nodiscard]] port::Task<Result<void>> sign(const node::Core* core, merkle::Note* note,
                                                Timestamp now) const;

  private:
    merkle::VerifierKey verifier_;
    std::optional<merkle::SignerKey> local_;
};

}  // namespace dlog::ledger
