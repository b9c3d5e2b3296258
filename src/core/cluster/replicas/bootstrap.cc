#include "replicas/bootstrap.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "replicas/call_body.h"
#include "replicas/messages/cluster_calls.h"

namespace dlog::replicas {

namespace {

std::string node_text(NodeId node) {
    return "node " + std::to_string(node.value);
}

/// Without a leader, a list of controllers is current if all others on it report it too: a later
/// one would have been committed on one of them. Their election may be waiting for this node.
bool has_current_controllers(NodeId self, const Introduction& formed,
                             const std::map<NodeId, Introduction>& heard) {
    if (formed.has_leader) return true;
    const auto agrees = [&](NodeId node) {
        const auto other = heard.find(node);
        return other != heard.end() && other->second.controllers == formed.controllers;
    };
    std::vector<NodeId> others = formed.controllers;
    std::erase(others, self);
    return !others.empty() && std::ranges::all_of(others, agrees);
}

/// Joins the existing cluster that node `from` belongs to.
Bootstrap join(NodeId self, const Introduction& own, NodeId from,
               const std::map<NodeId, Introduction>& heard) {
    const Introduction& formed = heard.at(from);
    Membership membership{.cluster_id = formed.cluster_id, .members = formed.members};
    const auto [known, is_new] = membership.members.try_emplace(self, own.dir_id);
    if (!is_new && known->second == own.dir_id && !own.is_refilling) {
        return {.membership = std::move(membership), .addresses = formed.addresses};
    }
    if (!has_current_controllers(self, formed, heard)) {
        return {.waits_for = node_text(from) + " does not know the controllers yet"};
    }
    known->second = own.dir_id;
    membership.controllers = formed.controllers;
    membership.is_refilling = true;
    return {.membership = std::move(membership), .addresses = formed.addresses};
}

/// Forms a new cluster if all nodes have responded, agree on the node list, and, except for this
/// one, are empty.
Bootstrap found_cluster(NodeId self, const Introduction& own,
                        const std::map<NodeId, Introduction>& heard) {
    Members members{{self, own.dir_id}};
    std::vector<NodeId> silent;
    for (const NodeId node : own.nodes) {
        if (node == self) continue;
        const auto other = heard.find(node);
        if (other == heard.end()) {
            silent.push_back(node);
        } else if (other->second.nodes != own.nodes) {
            return {.waits_for = node_text(node) + " is configured with the nodes " +
                                 joined(other->second.nodes) + ", but this node with " +
                                 joined(own.nodes)};
        } else if (other->second.has_standalone_data()) {
            return {.waits_for = node_text(node) + " has data from running standalone" +
                                 (own.has_standalone_data()
                                      ? ", and so has this node; restart one of them with an empty "
                                        "data directory"
                                      : ", and has not formed the cluster yet; see its log")};
        } else if (!own.has_standalone_data()) {
            members.emplace(node, other->second.dir_id);
        }
    }
    if (!silent.empty()) {
        return {.waits_for = "a new cluster needs all its nodes, and there is no response from " +
                             joined(silent)};
    }
    std::string cluster_id = members.begin()->second;
    return {.membership =
                Membership{.cluster_id = std::move(cluster_id), .members = std::move(members)}};
}

}  // namespace

Bootstrap form(NodeId self, const Introduction& own, const std::map<NodeId, Introduction>& heard) {
    DLOG_ASSERT(std::ranges::binary_search(own.nodes, self), self);
    if (!own.members.empty() && !own.is_refilling && !own.has_standalone_data()) {
        return {.membership = Membership{.cluster_id = own.cluster_id, .members = own.members}};
    }
    Bootstrap outcome;
    for (const auto& [node, other] : heard) {
        if (other.members.empty() || other.has_standalone_data()) continue;
        if (own.has_standalone_data()) {
            return {.error = "This node has data from running standalone, and " + node_text(node) +
                             " is already in a cluster. To join that cluster, choose an empty "
                             "directory with --data-dir."};
        }
        outcome = join(self, own, node, heard);
        if (outcome.membership) return outcome;
    }
    if (!outcome.waits_for.empty()) return outcome;
    if (own.is_refilling) return {.waits_for = "no other node of the cluster responds"};
    return found_cluster(self, own, heard);
}

Buffer encode_introduction(const Introduction& introduction) {
    IntroductionRecord record;
    record.dir_id = introduction.dir_id;
    for (const NodeId node : introduction.nodes) record.nodes.push_back(node.value);
    for (const auto& [node, dir_id] : introduction.members) {
        record.members.push_back({.node_id = node.value, .dir_id = dir_id});
    }
    record.cluster_id = introduction.cluster_id;
    record.has_leader = introduction.has_leader;
    for (const NodeId node : introduction.controllers) record.controllers.push_back(node.value);
    for (const auto& [node, address] : introduction.addresses) {
        record.addresses.push_back(
            {.node_id = node.value, .host = address.host, .port = address.port});
    }
    return encode_body(std::move(record));
}

std::optional<Introduction> decode_introduction(ByteView bytes) {
    auto record = decode_body<IntroductionRecord>(bytes);
    if (!record) return std::nullopt;
    Introduction introduction{.dir_id = std::move(record->dir_id)};
    for (const std::int32_t node : record->nodes) introduction.nodes.emplace_back(node);
    for (auto& member : record->members) {
        introduction.members.emplace(NodeId(member.node_id), std::move(member.dir_id));
    }
    introduction.cluster_id = std::move(record->cluster_id);
    introduction.has_leader = record->has_leader;
    for (const std::int32_t node : record->controllers) introduction.controllers.emplace_back(node);
    for (auto& address : record->addresses) {
        if (address.port <= 0 || address.port > UINT16_MAX) return std::nullopt;
        introduction.addresses.emplace(
            NodeId(address.node_id),
            port::Endpoint{std::move(address.host), static_cast<std::uint16_t>(address.port)});
    }
    return introduction;
}

}  // namespace dlog::replicas
