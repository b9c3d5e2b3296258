/// The key with which a node signs checkpoints to confirm that its replica has the same records.
/// Each node has its own.
#pragma once

#include <memory>
#include <string>

#include "base/ids.h"
#include "port/sync.h"
#include "port/task.h"
#include "proofs/node/ledger/signed_head.h"
#include "proofs/node/ledger/signer.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// The name of a node's key: "<cluster id>/node/<node id>".
[[nodiscard]] std::string witness_name(const node::Core& core, NodeId node);

/// One instance per core. The one on the controller's core manages the file `witness.key` in the
/// data directory (docs/formats/data-directory.md), and the others get the key from it.
class WitnessKey {
  public:
    explicit WitnessKey(node::Core& core) : core_(core) {}
    WitnessKey(const WitnessKey&) = delete;
    WitnessKey& operator=(const WitnessKey&) = delete;

    /// The key is generated on first use, unless `proofs.node.key` names one in an HSM.
    [[nodiscard]] port::Task<Result<std::shared_ptr<const Signer>>> get();

  private:
    [[nodiscard]] port::Task<Result<std::string>> text();
    [[nodiscard]] port::Task<Result<std::string>> read_or_make();

    node::Core& core_;
    std::shared_ptr<const Signer> key_;
    std::string text_;
    bool is_reading_ = false;
    port::Notifier read_;
};

}  // namespace dlog::ledger
