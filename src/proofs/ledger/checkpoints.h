/// A node's statements about its trees: signed checkpoints, countersigned by the other replicas.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "ledger/ledger.h"
#include "ledger/log_keys.h"
#include "ledger/signed_head.h"
#include "port/task.h"
#include "proof/growth.h"

namespace dlog::ledger {

/// The name of a partition's log in checkpoints: "<cluster id>/<topic>/<partition>/<the first 8 hex
/// digits of the topic's id>", since a later topic of the same name is another log.
[[nodiscard]] std::string origin_of(std::string_view cluster_id,
                                    const partition::PartitionKey& partition);

/// The name under which this node signs for the partition. A copy has the name of its original
/// (`mirror.origin`) if this cluster has the key of the original's cluster.
[[nodiscard]] std::string origin_of(const node::Core& core,
                                    const partition::PartitionKey& partition);

/// A recent checkpoint of a tree that has `size` leaves at least; waits until they are committed.
/// Where other nodes have replicas, a quorum has signed it too.
[[nodiscard]] port::Task<Result<SignedHeadPtr>> make_checkpoint(node::Core& core, LedgerPtr ledger,
                                                                std::uint64_t size,
                                                                Instant deadline);
/// The proof that the tree has only grown since it had `size` leaves, up to a newer checkpoint.
[[nodiscard]] port::Task<Result<proof::Growth>> prove_growth(LedgerPtr ledger, SignedHeadPtr newer,
                                                             std::uint64_t size);
/// Begins to sign the tree as it is now, for `signed.tree` only.
void sign_for_file(node::Core& core, const LedgerPtr& ledger);

/// For a node that is alone and about to stop: signs what the tree has, to lie beside it.
void sign_last(const node::Core& core, Ledger& ledger);

}  // namespace dlog::ledger
