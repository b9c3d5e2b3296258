/// Creates checkpoints: signed statements of a Merkle tree's size and root, which the other
/// replicas sign too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "merkle/consistency_proof.h"
#include "port/task.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/signed_head.h"
#include "proofs/node/ledger/signing_keys.h"

namespace dlog::ledger {

/// Returns the name of a partition's log in checkpoints: "<cluster id>/<topic>/<partition>/<the
/// first 8 hex digits of the topic's id>". The id is included because a recreated topic is a
/// different log.
[[nodiscard]] std::string origin_of(std::string_view cluster_id,
                                    const partition::PartitionKey& partition);

/// Returns the name under which this node signs for the partition. A mirror or restored topic uses
/// the name of its original (`mirror.origin`) if this cluster has the original cluster's key.
[[nodiscard]] std::string origin_of(const node::Core& core,
                                    const partition::PartitionKey& partition);

/// Returns a recent checkpoint of a tree with at least `size` leaves, waiting until they are
/// committed. If other nodes have replicas, a quorum has countersigned it.
[[nodiscard]] port::Task<Result<SignedHeadPtr>> make_checkpoint(node::Core& core, LedgerPtr ledger,
                                                                std::uint64_t size,
                                                                Instant deadline);
/// Returns the consistency proof from the tree of `size` leaves to a newer checkpoint.
[[nodiscard]] port::Task<Result<merkle::Growth>> prove_growth(LedgerPtr ledger, SignedHeadPtr newer,
                                                              std::uint64_t size);
/// Starts signing the current Merkle tree. The signature goes only to the file `signed.tree`, not
/// to the checkpoint log.
void sign_for_file(node::Core& core, const LedgerPtr& ledger);

/// Signs the final tree when a single node shuts down, so that the signature is stored with the
/// tree's files. A shutdown does not wait for an HSM, so this skips such a key.
void sign_last(const node::Core& core, Ledger& ledger);

}  // namespace dlog::ledger
