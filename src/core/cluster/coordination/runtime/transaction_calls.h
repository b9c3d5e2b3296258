/// RPCs for transactions.
#pragma once

#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "coordination/runtime/join_transaction.h"
#include "coordination/runtime/marker_writer.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
class MetadataSnapshot;
struct TopicView;
}  // namespace dlog::node

namespace dlog::coordinators {

struct LogPlace {
    TopicId topic;
    PartitionId partition;
};
/// Returns the known leader of each partition, or nullopt for a partition without one.
[[nodiscard]] port::Task<std::vector<std::optional<NodeId>>> find_leaders(
    node::Core* core, std::vector<LogPlace> places);

/// Sends markers to another node. Returns an error code for each; a failed one may still be
/// written.
[[nodiscard]] port::Task<std::vector<protocol::ErrorCode>> send_markers_call(
    node::Core* core, NodeId node, std::vector<PlacedMarker> markers, Instant deadline);

/// Verifies a transaction with the coordinator on another node.
[[nodiscard]] port::Task<protocol::ErrorCode> send_join_call(node::Core* core, NodeId node,
                                                             JoinRequest request, Instant deadline);

/// Stages a transaction (`End::only_stages`) at the coordinator on another node.
[[nodiscard]] port::Task<coordination::transaction::Outcome> send_stage_call(
    node::Core* core, NodeId node, coordination::transaction::End end, Instant deadline);

/// The RPC handler for `send_markers_call`. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_markers_call(node::Core& core,
                                                                    Buffer question);
/// The RPC handler for `send_join_call` and `send_stage_call`. Nullopt rejects the request.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_join_call(node::Core& core, Buffer question);

}  // namespace dlog::coordinators
