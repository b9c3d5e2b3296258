/// Decisions on the nodes of a cluster: register, drain, resume and remove them, and raise the
/// cluster's feature level.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/controller.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// A node has started under this epoch, which is above all its earlier ones. A node that was being
/// drained still is. Replies: kNone; kInvalidRegistration; kInconsistentClusterId;
/// kStaleBrokerEpoch for an earlier start than the one registered; kDuplicateBrokerRegistration for
/// another one of the same epoch; kUnsupportedVersion for a program older than the cluster's
/// feature level.
struct RegisterNode {
    NodeId node;
    LeaderEpoch epoch;
    std::string host;
    std::int32_t port = 0;
    /// The cluster's id; a new cluster takes it as its own.
    std::string cluster_id;
    std::string rack = {};
    /// Empty and 0 if other nodes cannot reach this one.
    std::string peer_host = {};
    std::int32_t peer_port = 0;
    std::int16_t feature_level = 0;
    std::vector<NodeListener> listeners = {};
    /// Random bytes of the controller, for a new cluster.
    std::string new_secret = {};
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const RegisterNode& request);

/// The address at which a client of the listener `name` reaches the node: its listener of that
/// name, else one with the same protocol, else its first.
[[nodiscard]] NodeListener listener_for(const NodeState& node, std::string_view name,
                                        protocol::SecurityProtocol protocol);

/// No new replica comes to the node; `plan_drain` says how those that it holds go. Replies: kNone,
/// also when it is being drained already; kBrokerIdNotRegistered; kPolicyViolation when the other
/// nodes are too few for what it holds.
struct DrainNode {
    NodeId node;
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const DrainNode& request);

/// The node takes replicas again. Replies: kNone, also when it does already;
/// kBrokerIdNotRegistered.
struct ResumeNode {
    NodeId node;
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const ResumeNode& request);

/// Removes the node from the cluster. Replies: kNone; kBrokerIdNotRegistered; kPolicyViolation
/// while it holds replicas, and for the last node.
struct RemoveNode {
    NodeId node;
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const RemoveNode& request);

/// The first controllers of a new cluster of these nodes, ascending: 3 of 3 or 4 nodes, 5 of more.
[[nodiscard]] std::vector<NodeId> first_controllers(std::span<const NodeId> nodes);
/// The wanted controllers: `present` without removed nodes, plus active nodes if these are too few.
/// None of `absent` is added.
[[nodiscard]] std::vector<NodeId> choose_controllers(const State& state,
                                                     std::span<const NodeId> present,
                                                     std::span<const NodeId> absent = {});

/// Raises the cluster's feature level. Replies: kNone, also for the level that it has;
/// kInvalidUpdateVersion for a lower one, or one that a node does not understand.
struct UpgradeFeature {
    std::int16_t level = 0;
    /// Random bytes of the controller, for a cluster that gets its secret now.
    std::string new_secret = {};
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const UpgradeFeature& request);

/// The highest level that every node understands, and so the highest for UpgradeFeature.
[[nodiscard]] std::int16_t common_feature_level(const State& state);

/// Returns an error message for a user of `what` ("Rules") if the cluster's level is below `level`,
/// else an empty string.
[[nodiscard]] std::string fault_of_level(const State& state, std::int16_t level,
                                         std::string_view what);

/// The record that sets the node's state to `node`.
[[nodiscard]] NodeRecord node_record(NodeId id, const NodeState& node);

}  // namespace dlog::metadata
