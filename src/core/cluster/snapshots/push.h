/// Pushes open transactions: raises their coordinators' clocks to a snapshot, so that those which
/// are undecided commit after it, and the reader need not wait for them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"
#include "snapshots/messages/snapshot_calls.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

/// The outcome of a push for a producer's transactions that began before the push.
enum class Fate : std::uint8_t {
    /// The transactions without a marker cannot commit at or before the snapshot.
    kSettled,
    /// One has committed or is staged up to the snapshot. Its markers will have the outcome.
    kCommitted,
    /// A commit after the snapshot's time may have been acknowledged before its poll.
    kNotCovered,
    /// A coordinator that may have the producer did not respond.
    kUnknown,
};

/// The coordinators that have responded, by partition of __transaction_state.
using PushResults = std::map<std::int32_t, PushReply::PushedCoordinator>;

struct PushedProducer {
    ProducerId id;
    /// Batches name no transactional id, so a new leader does not know this.
    std::optional<PartitionId> coordinator;
};

/// Decides from the responses. Sets `producer.coordinator` if one of them has the producer.
[[nodiscard]] Fate fate_of(PushedProducer& producer, const PushResults& results,
                           std::int32_t coordinator_count, HybridTime time);

/// Call it on the core of the producers' partitions. Sends one RPC to each node whose coordinators
/// may have one of them.
[[nodiscard]] port::Task<std::map<ProducerId, Fate>> push(node::Core* owner,
                                                          const Snapshot* snapshot,
                                                          std::set<ProducerId> producers,
                                                          Instant deadline);

/// The RPC handler for `push`. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_push_call(node::Core& core, Buffer request);

}  // namespace dlog::snapshots
