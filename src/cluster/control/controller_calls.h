/// Asking the controller from any node of a cluster.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "control/leadership_transfer.h"
#include "control/messages/node_calls.h"
#include "metadata/controller.h"
#include "metadata/nodes.h"
#include "metadata/reassignment.h"
#include "peers/call_error.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Returns whether this node is the controller now.
[[nodiscard]] port::Task<bool> is_controller(node::Core& core);

/// Has the controller answer a client's request. Returns the frame that the client gets, once this
/// node's cores know what came of it; nothing when this node is the controller or none answers.
/// `is_learned` becomes false when the cores did not come to know it in time.
[[nodiscard]] port::Task<std::optional<Buffer>> ask_as_client(node::Core& core, ClientCall call,
                                                              bool* is_learned = nullptr);

/// Makes topics that a client did not ask for by name of the API: wherever the controller is.
[[nodiscard]] port::Task<metadata::CreateTopicsReply> make_topics(node::Core& core,
                                                                  metadata::CreateTopics request);

/// Makes a topic that the nodes keep for themselves when it is not there yet. False, with a line in
/// the log, when that fails.
[[nodiscard]] port::Task<bool> ensure_topic(node::Core& core, metadata::NewTopic topic);

[[nodiscard]] port::Task<std::expected<metadata::ProducerIdBlock, protocol::ErrorCode>>
allocate_producer_ids(node::Core& core);

/// The offset up to which this node has folded the metadata log.
[[nodiscard]] port::Task<Offset> folded_by_controller(node::Core& core);

/// The reply to a call to the controller: the offset up to which its log has to be known.
using ControllerReply = std::expected<Offset, metadata::Refusal>;

/// Asks until the controller has answered or the node is stopping.
[[nodiscard]] port::Task<ControllerReply> register_with_controller(node::Core& core,
                                                                   metadata::RegisterNode node);
[[nodiscard]] port::Task<ControllerReply> finish_reassignment(node::Core& core,
                                                              metadata::FinishReassignment move);

/// Tells the node that leads the partition to hand over to `wanted.leader`.
[[nodiscard]] port::Task<void> ask_to_hand_over(node::Core& core, NodeId leader,
                                                WantedLeader wanted);

/// Answers a call of another node, unless a part of this one does.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_node_call(
    node::Core& core, std::uint16_t kind, Buffer body);

}  // namespace dlog::control
