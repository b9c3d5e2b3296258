/// The keys by which a cluster signs for the logs of its verified topics. All nodes have the same:
/// they are in the cluster's metadata.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "ledger/signed_head.h"
#include "metadata/log_keys.h"
#include "proof/key_chain.h"
#include "proof/keys.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// The key that signs now. Fails until the cluster has one. `name` is a log's origin, or the
/// cluster's id for the key that stands for all of them. It may name a cluster whose key this one
/// has adopted.
[[nodiscard]] Result<proof::SignerKey> signer_for(const node::Core& core, std::string_view name);

/// Draws the next key, and signs for it with the present one and the other way round. It counts
/// once the controller has taken it.
[[nodiscard]] Result<metadata::RotateLogKey> draw_log_key(const node::Core& core);

/// One core's view of all keys so far, named after the cluster.
class LogKeyChain {
  public:
    explicit LogKeyChain(const node::Core& core) : core_(core) {}
    LogKeyChain(const LogKeyChain&) = delete;
    LogKeyChain& operator=(const LogKeyChain&) = delete;

    /// Returns the chain of the key that `signer_for(name)` returns. The pointer is the same as
    /// before if no key has come since.
    [[nodiscard]] Result<KeyChainPtr> get(std::string_view name);

  private:
    struct Adopted {
        std::shared_ptr<const metadata::AdoptedKey> key;
        KeyChainPtr chain;
    };

    const node::Core& core_;
    metadata::LogKeysPtr keys_;
    KeyChainPtr chain_;
    /// By the id of the cluster.
    std::map<std::string, Adopted, std::less<>> adopted_;
};

}  // namespace dlog::ledger
