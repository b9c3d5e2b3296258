/// Replicas countersign each other's checkpoints (c2sp.org/tlog-cosignature), so that no single
/// node can deny what a quorum has stored and signed.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "merkle/keys.h"
#include "merkle/note.h"
#include "port/task.h"
#include "proofs/node/ledger/ledger.h"

namespace dlog::ledger {

struct Countersignature {
    merkle::VerifierKey key;
    merkle::NoteSignature signature;
};

/// The other replicas' signatures on a checkpoint. Empty if no other node has a replica.
struct Countersignatures {
    std::vector<Countersignature> signatures;
};

struct CountersignFailure {
    std::string reason;
    /// The largest tree size that a replica reported having signed. It will not sign a smaller
    /// tree.
    std::uint64_t signed_size = 0;
    /// True if an immediate retry would not help.
    bool is_final = false;
};

/// Collects signatures on `checkpoint` from a write quorum of replicas. It does not wait for a
/// minority that fails to respond in time.
[[nodiscard]] port::Task<std::expected<Countersignatures, CountersignFailure>> countersign(
    node::Core& core, LedgerPtr ledger, std::string checkpoint);

/// Handles the countersign RPC: signs if the local tree has the same root. Returns nothing if this
/// node has no such tree.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_countersign_call(node::Core& core,
                                                                        Buffer question);

}  // namespace dlog::ledger
