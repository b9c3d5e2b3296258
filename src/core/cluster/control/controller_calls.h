/// Requests to the controller from any node of a cluster.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "control/leadership_transfer.h"
#include "control/messages/node_calls.h"
#include "metadata/controller.h"
#include "metadata/nodes.h"
#include "metadata/reassignment.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "replicas/peers/call_error.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Returns whether this node is the controller now.
[[nodiscard]] port::Task<bool> is_controller(node::Core& core);

/// Forwards a client request to the controller. Returns the response frame once this node's cores
/// have the resulting metadata, or nullopt if this node is the controller or no controller
/// responds. Sets `is_learned` to false if the metadata did not arrive in time. A request that
/// `is_repeatable` is sent again if the controller fails before it responds.
[[nodiscard]] port::Task<std::optional<Buffer>> forward_request(node::Core& core, ClientCall call,
                                                                bool* is_learned = nullptr,
                                                                bool is_repeatable = false);

/// Creates topics outside of a client's CreateTopics request, on whichever node is the controller.
[[nodiscard]] port::Task<metadata::CreateTopicsReply> make_topics(node::Core& core,
                                                                  metadata::CreateTopics request);

/// Waits until this node has every metadata change that was acknowledged before the call. Returns
/// false if no controller responds in time.
[[nodiscard]] port::Task<bool> refresh_metadata(node::Core& core);

/// Creates an internal topic if it does not exist. On failure, logs an error and returns false.
[[nodiscard]] port::Task<bool> ensure_topic(node::Core& core, metadata::NewTopic topic);

[[nodiscard]] port::Task<std::expected<metadata::ProducerIdBlock, protocol::ErrorCode>>
allocate_producer_ids(node::Core& core);

/// Returns the offset up to which this node has replayed the metadata log.
[[nodiscard]] port::Task<Offset> replayed_offset(node::Core& core);

/// The result of an RPC to the controller: the metadata log offset that the caller must replay to
/// see the change.
using ControllerReply = std::expected<Offset, metadata::Rejection>;

/// Retries until the controller responds or this node is stopping.
[[nodiscard]] port::Task<ControllerReply> register_with_controller(node::Core& core,
                                                                   metadata::RegisterNode node);
[[nodiscard]] port::Task<ControllerReply> finish_reassignment(node::Core& core,
                                                              metadata::FinishReassignment move);

/// Requests that the partition's leader transfer leadership to `wanted.leader`.
[[nodiscard]] port::Task<void> request_transfer(node::Core& core, NodeId leader,
                                                WantedLeader wanted);

/// Handles the RPCs from other nodes for which no component (node::Part) has registered a handler.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_node_call(
    node::Core& core, std::uint16_t kind, Buffer body);

}  // namespace dlog::control
