/// The keys with which a cluster signs the logs of its verified topics. They are stored in the
/// cluster metadata, so all nodes share them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "metadata/signing_keys.h"
#include "proofs/node/ledger/signed_head.h"
#include "proofs/node/ledger/signer.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// Returns the current signing key. Fails until the cluster has one. `name` is a log's name in
/// checkpoints, or the cluster id for the key that covers all logs. It may name a cluster whose key
/// was imported.
[[nodiscard]] Result<Signer> signer_for(const node::Core& core, std::string_view name);

/// Generates the next key, or takes it from the HSM if the node has one, and a rotation note signed
/// by both the current and the new key. The rotation takes effect once the controller accepts it.
[[nodiscard]] port::Task<Result<metadata::RotateLogKey>> generate_log_key(const node::Core* core);

/// One core's cache of the cluster's key chain, whose keys are named after the cluster.
class LogKeyChain {
  public:
    explicit LogKeyChain(const node::Core& core) : core_(core) {}
    LogKeyChain(const LogKeyChain&) = delete;
    LogKeyChain& operator=(const LogKeyChain&) = delete;

    /// Returns the chain of the key that `signer_for(name)` returns. The pointer stays the same
    /// until a key is rotated.
    [[nodiscard]] Result<KeyChainPtr> get(std::string_view name);

  private:
    struct Adopted {
        std::shared_ptr<const metadata::AdoptedKey> key;
        KeyChainPtr chain;
    };

    const node::Core& core_;
    metadata::LogKeysPtr keys_;
    KeyChainPtr chain_;
    /// Keyed by cluster id.
    std::map<std::string, Adopted, std::less<>> adopted_;
};

}  // namespace dlog::ledger
