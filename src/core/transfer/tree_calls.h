/// Queries the progress of a copied partition's Merkle tree, and sends it missing leaves.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "merkle/tree.h"
#include "port/task.h"
#include "transfer/merkle_trees.h"

namespace dlog::transfer {

struct TreeState {
    merkle::TreeHead head;
    /// The partition's end offset.
    Offset end;

    /// The offset of the next leaf that an incomplete tree needs.
    [[nodiscard]] Offset next() const { return Offset(static_cast<std::int64_t>(head.size)); }
    [[nodiscard]] bool is_complete() const { return next() >= end; }
};

struct LeafOffer {
    TreePlace place;
    std::string source;
    Buffer piece = {};
    /// Reports a complete tree only once a majority of replicas has it.
    bool waits_for_replicas = true;
};

/// Retries across leader changes until the deadline.
[[nodiscard]] port::Task<Result<TreeState>> offer_leaves(client::Cluster& cluster, LeafOffer offer,
                                                         Instant deadline);

}  // namespace dlog::transfer
