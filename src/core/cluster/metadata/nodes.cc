#include "metadata/nodes.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "base/assert.h"
#include "metadata/controller.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

/// DNS names have at most 253 bytes; rack names are user-defined.
constexpr std::size_t kNameBytesMax = 255;
constexpr std::size_t kListenersMax = 32;

std::string name_of(NodeId node) {
    return "Node " + std::to_string(node.value);
}

Decision<Rejection> reject_unknown_node(NodeId node) {
    return rejection(ErrorCode::kBrokerIdNotRegistered, name_of(node) + " is not registered.");
}

bool is_port(std::int32_t port) {
    return port >= 0 && port <= std::numeric_limits<std::uint16_t>::max();
}

/// Validates a registration without consulting the state. Returns an empty string if it is valid.
std::string registration_fault(const RegisterNode& request) {
    if (request.node.value < 0 || request.epoch.value < 0 || request.feature_level < 0) {
        return "A node's id, epoch and feature level must not be negative.";
    }
    if (!is_port(request.port) || !is_port(request.peer_port)) {
        return "A node's ports must be between 0 and 65535.";
    }
    for (const std::string* name : {&request.host, &request.rack, &request.peer_host}) {
        if (name->size() > kNameBytesMax) {
            return "A node's host and rack names can have at most " +
                   std::to_string(kNameBytesMax) + " bytes.";
        }
    }
    if (request.listeners.size() > kListenersMax) {
        return "A node can have at most " + std::to_string(kListenersMax) + " listeners.";
    }
    for (const NodeListener& listener : request.listeners) {
        if (listener.name.empty() || listener.name.size() > kNameBytesMax ||
            listener.host.size() > kNameBytesMax || !is_port(listener.port)) {
            return "A listener needs a valid name, host and port.";
        }
    }
    if (request.peer_host.empty() != (request.peer_port == 0)) {
        return "A node's peer endpoint needs both a host and a port, or neither.";
    }
    return {};
}

/// Returns an error message if the active nodes cannot hold the replicas of `node` and the other
/// draining nodes.
std::string fault_of_draining(const State& state, NodeId node) {
    std::set<NodeId> drained{node};
    for (const auto& [id, other] : state.nodes()) {
        if (other.status != NodeStatus::kActive) drained.insert(id);
    }
    const std::size_t active = state.nodes().size() - drained.size();
    if (active == 0) return name_of(node) + " is the last node that accepts replicas.";
    const auto is_drained = [&](NodeId id) { return drained.contains(id); };
    for (const auto& [name, topic] : state.topics()) {
        for (const PartitionState& partition : topic->partitions) {
            if (partition.wanted().size() <= active ||
                std::ranges::none_of(partition.holders(), is_drained)) {
                continue;
            }
            return "Topic '" + name + "' has a replication factor of " +
                   std::to_string(partition.wanted().size()) + ", but without node " +
                   std::to_string(node.value) + " only " + std::to_string(active) +
                   (active == 1 ? " node accepts" : " nodes accept") +
                   " replicas. Add a node first, or lower the topic's replication factor. A new "
                   "node can join only while all controllers are up: to replace a dead controller, "
                   "reuse its node id and address instead.";
        }
    }
    return {};
}

Decision<Rejection> change_status(NodeId id, const NodeState& node, NodeStatus status) {
    DLOG_ASSERT(node.status != status, id);
    NodeState changed = node;
    changed.status = status;
    return {.records = {node_record(id, changed)}, .reply = {}};
}

}  // namespace

NodeRecord node_record(NodeId id, const NodeState& node) {
    NodeRecord record;
    record.node_id = id.value;
    record.leader_epoch = node.epoch.value;
    record.host = node.host;
    record.port = node.port;
    record.rack = node.rack;
    record.peer_host = node.peer_host;
    record.peer_port = node.peer_port;
    record.status = static_cast<std::int8_t>(node.status);
    record.feature_level = node.feature_level;
    for (const NodeListener& listener : node.listeners) {
        record.listeners.push_back({.name = listener.name,
                                    .protocol = static_cast<std::int8_t>(listener.protocol),
                                    .host = listener.host,
                                    .port = listener.port});
    }
    return record;
}

NodeListener listener_for(const NodeState& node, std::string_view name,
                          protocol::SecurityProtocol protocol) {
    auto found = std::ranges::find(node.listeners, name, &NodeListener::name);
    if (found == node.listeners.end()) {
        found = std::ranges::find(node.listeners, protocol, &NodeListener::protocol);
    }
    if (found != node.listeners.end()) return *found;
    return {.host = node.host, .port = node.port};
}

Decision<Rejection> decide(const State& state, const RegisterNode& request) {
    if (std::string fault = registration_fault(request); !fault.empty()) {
        return rejection(ErrorCode::kInvalidRegistration, std::move(fault));
    }
    const bool is_new_cluster = state.cluster_id().empty();
    if (!is_new_cluster && request.cluster_id != state.cluster_id()) {
        return rejection(ErrorCode::kInconsistentClusterId,
                         name_of(request.node) + " belongs to the cluster '" + request.cluster_id +
                             "', but this cluster is '" + state.cluster_id() + "'.");
    }
    if (request.feature_level < state.feature_level()) {
        return rejection(ErrorCode::kUnsupportedVersion,
                         "The cluster has feature level " + std::to_string(state.feature_level()) +
                             ", but node " + std::to_string(request.node.value) +
                             " supports only level " + std::to_string(request.feature_level) +
                             ": upgrade the node.");
    }
    NodeState node{.epoch = request.epoch,
                   .host = request.host,
                   .port = request.port,
                   .rack = request.rack,
                   .peer_host = request.peer_host,
                   .peer_port = request.peer_port,
                   .feature_level = request.feature_level,
                   .listeners = request.listeners};
    if (const auto known = state.nodes().find(request.node); known != state.nodes().end()) {
        node.status = known->second.status;
        if (known->second == node) return {};  // A retry after a lost response.
        if (request.epoch < known->second.epoch) {
            return rejection(ErrorCode::kStaleBrokerEpoch,
                             name_of(request.node) + " has since restarted with a later epoch.");
        }
        if (request.epoch == known->second.epoch) {
            return rejection(ErrorCode::kDuplicateBrokerRegistration,
                             name_of(request.node) + " is registered already, at " +
                                 known->second.host + ":" + std::to_string(known->second.port) +
                                 ".");
        }
    }
    Decision<Rejection> decision;
    if (is_new_cluster) {
        ClusterRecord cluster;
        cluster.cluster_id = request.cluster_id;
        decision.records.emplace_back(std::move(cluster));
        decision.records.emplace_back(FeatureLevelRecord{.level = request.feature_level});
        decision.records.emplace_back(SecretRecord{.secret = request.new_secret});
    }
    decision.records.emplace_back(node_record(request.node, node));
    return decision;
}

Decision<Rejection> decide(const State& state, const DrainNode& request) {
    const auto found = state.nodes().find(request.node);
    if (found == state.nodes().end()) return reject_unknown_node(request.node);
    if (found->second.status == NodeStatus::kDraining) return {};
    if (std::string fault = fault_of_draining(state, request.node); !fault.empty()) {
        return rejection(ErrorCode::kPolicyViolation, std::move(fault));
    }
    return change_status(request.node, found->second, NodeStatus::kDraining);
}

Decision<Rejection> decide(const State& state, const ResumeNode& request) {
    const auto found = state.nodes().find(request.node);
    if (found == state.nodes().end()) return reject_unknown_node(request.node);
    if (found->second.status == NodeStatus::kActive) return {};
    return change_status(request.node, found->second, NodeStatus::kActive);
}

Decision<Rejection> decide(const State& state, const RemoveNode& request) {
    const auto found = state.nodes().find(request.node);
    if (found == state.nodes().end()) return reject_unknown_node(request.node);
    if (state.nodes().size() == 1) {
        return rejection(ErrorCode::kPolicyViolation,
                         name_of(request.node) + " is the last node of the cluster.");
    }
    if (const std::size_t held = state.load_of(request.node).replicas; held > 0) {
        const bool is_draining = found->second.status == NodeStatus::kDraining;
        return rejection(
            ErrorCode::kPolicyViolation,
            name_of(request.node) + " holds " + std::to_string(held) +
                (held == 1 ? " replica" : " replicas") +
                (is_draining ? " and is still draining: wait until they have moved."
                             : ": drain it first, and wait until they have moved away."));
    }
    return change_status(request.node, found->second, NodeStatus::kRemoved);
}

namespace {

/// Prefers odd counts, because one extra controller tolerates no additional failure.
std::size_t controllers_of(std::size_t nodes) {
    return nodes >= 5 ? 5 : std::min<std::size_t>(nodes, 3);
}

}  // namespace

std::vector<NodeId> first_controllers(std::span<const NodeId> nodes) {
    std::vector<NodeId> chosen(nodes.begin(), nodes.end());
    std::ranges::sort(chosen);
    chosen.resize(controllers_of(chosen.size()));
    return chosen;
}

std::vector<NodeId> choose_controllers(const State& state, std::span<const NodeId> present,
                                       std::span<const NodeId> absent) {
    // A node that has never registered does not count as removed.
    const auto is_removed = [&](NodeId node) {
        return !state.nodes().contains(node) &&
               std::ranges::find(state.membership(), node, &MembershipChange::node) !=
                   state.membership().end();
    };
    std::vector<NodeId> chosen(present.begin(), present.end());
    std::erase_if(chosen, is_removed);
    for (const auto& [id, node] : state.nodes()) {
        if (chosen.size() >= controllers_of(state.nodes().size())) break;
        const bool is_new = std::ranges::find(chosen, id) == chosen.end() &&
                            std::ranges::find(absent, id) == absent.end();
        if (is_new && node.status == NodeStatus::kActive) chosen.push_back(id);
    }
    std::ranges::sort(chosen);
    return chosen;
}

Decision<Rejection> decide(const State& state, const UpgradeFeature& request) {
    if (request.level < state.feature_level()) {
        return rejection(ErrorCode::kInvalidUpdateVersion,
                         "The cluster has feature level " + std::to_string(state.feature_level()) +
                             ", which cannot be lowered.");
    }
    for (const auto& [id, node] : state.nodes()) {
        if (node.feature_level >= request.level) continue;
        return rejection(ErrorCode::kInvalidUpdateVersion, name_of(id) +
                                                               " supports feature level " +
                                                               std::to_string(node.feature_level) +
                                                               " at most: upgrade or remove it.");
    }
    if (request.level == state.feature_level()) return {};
    Decision<Rejection> decision;
    decision.records.emplace_back(FeatureLevelRecord{.level = request.level});
    return decision;
}

}  // namespace dlog::metadata
