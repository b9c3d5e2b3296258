/// Asks the leader of a copy how far its Merkle tree is.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "proof/tree.h"
#include "transfer/trees.h"

namespace dlog::transfer {

struct TreeState {
    proof::TreeHead head;
    /// The end of the partition.
    Offset end;

    /// The tree waits for this leaf unless it is complete.
    [[nodiscard]] Offset next() const { return Offset(static_cast<std::int64_t>(head.size)); }
    [[nodiscard]] bool is_complete() const { return next() >= end; }
};

struct LeafOffer {
    TreePlace place;
    std::string source;
    Buffer piece = {};
    /// A complete tree is reported only once most replicas have it.
    bool waits_for_replicas = true;
};

/// Retries until the deadline while the leader moves.
[[nodiscard]] port::Task<Result<TreeState>> offer_leaves(client::Cluster& cluster, LeafOffer offer,
                                                         Instant deadline);

}  // namespace dlog::transfer
