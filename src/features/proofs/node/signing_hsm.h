/// The keys in `proofs.signing.key` and `proofs.node.key`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "atrest/kms/hsm_key.h"
#include "daemon/config.h"
#include "node/proof_config.h"

namespace dlog::proofs {

/// Create and stop it on core 0.
class SigningHsm final : public node::Hsm {
  public:
    SigningHsm(const port::Ports& home, const daemon::Config& config);

    [[nodiscard]] bool has(Role role) const override;
    Output public_key(port::Spawn* caller, Role role) override;
    Output sign(port::Spawn* caller, std::string public_key, std::string message) override;
    [[nodiscard]] port::Task<void> stop();

  private:
    struct Key {
        Role role;
        std::unique_ptr<kms::HsmKey> hsm;
        std::string public_key = {};  ///< Empty until its first use.
    };
    static Output public_key_of(Key* key);
    Output sign_at_home(std::string public_key, std::string message);
    Output at_home(port::Spawn* caller, Output work);

    port::Spawn& home_;
    std::vector<Key> keys_;
};

}  // namespace dlog::proofs
