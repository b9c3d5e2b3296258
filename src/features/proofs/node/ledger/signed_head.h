/// A Merkle tree's size and root (its head), with their signatures.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "merkle/key_chain.h"
#include "merkle/keys.h"
#include "merkle/tree.h"
#include "port/sync.h"

namespace dlog::ledger {

/// Errors are user-facing messages, without a final period.
template <class T>
using Result = std::expected<T, std::string>;

using KeyChainPtr = std::shared_ptr<const merkle::KeyChain>;

struct SignedHead {
    merkle::TreeHead head;
    std::string checkpoint;  ///< A signed note (c2sp.org/tlog-checkpoint).
    /// The log's key, followed by those of the countersigning replicas.
    std::vector<merkle::VerifierKey> keys;
    KeyChainPtr chain;  ///< Ends with the log key that signed this head.
    Instant signed_at;
};
using SignedHeadPtr = std::shared_ptr<const SignedHead>;

/// The signing state of one Merkle tree. One signed checkpoint serves all requests that arrive at
/// about the same time.
struct SignedHeads {
    /// A checkpoint that is being signed, for which callers wait.
    struct Round {
        Result<SignedHeadPtr> result = nullptr;
        bool is_done = false;
        /// True if no client requested this signature. It is then written to `signed.tree`, but not
        /// to the checkpoint log.
        bool is_for_file = false;
        port::Notifier done;
    };
    SignedHeadPtr newest;
    std::shared_ptr<Round> round;
    /// The largest tree size that this node has countersigned. It never signs a smaller one.
    std::uint64_t countersigned_size = 0;
    /// The largest tree size that each external witness is known to have signed, by URL.
    std::map<std::string, std::uint64_t> witnessed;
};

}  // namespace dlog::ledger
