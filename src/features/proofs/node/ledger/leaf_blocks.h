/// Serves blocks of consecutive leaf hashes, which clients compare with the records that they read.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "merkle/consistency_proof.h"
#include "port/task.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::ledger {

struct LeafBlock {
    SignedHeadPtr signed_head;
    merkle::Growth
        growth;  ///< The consistency proof from the client's known tree to `signed_head`.
    std::uint64_t first = 0;
    /// The leaf hashes from `first` on, with their inclusion proof in `signed_head`.
    ProvenLeaves proven;
};

struct BlockWanted {
    std::uint64_t index = 0;  ///< The index of a leaf that the block must contain.
    /// The tree size that the client has already verified, where the consistency proof starts.
    std::uint64_t known_size = 0;
};

/// Waits until the records committed so far are hashed and signed.
[[nodiscard]] port::Task<Result<LeafBlock>> find_leaf_block(node::Core& core, LedgerPtr ledger,
                                                            BlockWanted wanted, Instant deadline);

}  // namespace dlog::ledger
