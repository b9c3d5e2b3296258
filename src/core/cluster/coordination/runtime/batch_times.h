/// Finds a timestamp that no batch of a transaction exceeds, so that its commit timestamp can be
/// above them all. Kafka's EndTxn request carries none.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "coordination/transaction/input.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

/// Requests the latest timestamp of each partition from its leader, with one RPC per node and no
/// sync. Returns their maximum, or nullopt if a partition stays without a reachable leader.
[[nodiscard]] port::Task<std::optional<HybridTime>> latest_batch_time(
    node::Core* home, coordination::transaction::Partitions partitions);

/// The RPC handler for `latest_batch_time`. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_batch_times_call(node::Core& core,
                                                                       Buffer request);

}  // namespace dlog::coordinators
