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

/// Another node, `from`, is in the cluster.
Formation join(NodeId self, const Introduction& own, NodeId from, const Introduction& formed) {
    Membership membership{.cluster_id = formed.cluster_id, .members = formed.members};
    const auto [known, is_new] = membership.members.try_emplace(self, own.folder_id);
    if (!is_new && known->second == own.folder_id && !own.is_refilling) {
        return {.membership = std::move(membership), .addresses = formed.addresses};
    }
    if (formed.controllers.empty()) {
        return {.waits_for = node_text(from) + " does not know yet who the controllers are"};
    }
    known->second = own.folder_id;
    membership.controllers = formed.controllers;
    membership.is_refilling = true;
    return {.membership = std::move(membership), .addresses = formed.addresses};
}

/// Forms a new cluster if all nodes have responded, agree on the node list, and, except for this
/// one, are empty.
Formation found_cluster(NodeId self, const Introduction& own,
                        const std::map<NodeId, Introduction>& heard) {
    Members members{{self, own.folder_id}};
    std::vector<NodeId> silent;
    for (const NodeId node : own.nodes) {
        if (node == self) continue;
        const auto other = heard.find(node);
        if (other == heard.end()) {
            silent.push_back(node);
        } else if (other->second.nodes != own.nodes) {
            return {.waits_for = node_text(node) + " was started for a cluster of the nodes " +
                                 joined(other->second.nodes) + ", this one for " +
                                 joined(own.nodes)};
        } else if (other->second.has_standalone_data()) {
            return {.waits_for = node_text(node) + " has data from running standalone" +
                                 (own.has_standalone_data()
                                      ? ", and so has this node; restart one of them with an empty "
                                        "data directory"
                                      : ", and has not formed the cluster yet; see its log")};
        } else if (!own.has_standalone_data()) {
            members.emplace(node, other->second.folder_id);
        }
    }
    if (!silent.empty()) {
        return {.waits_for =
                    "a new cluster begins when all its nodes are there, and there is no "
                    "answer from " +
                    joined(silent)};
    }
    std::string cluster_id = members.begin()->second;
    return {.membership =
                Membership{.cluster_id = std::move(cluster_id), .members = std::move(members)}};
}

}  // namespace

Formation form(NodeId self, const Introduction& own, const std::map<NodeId, Introduction>& heard) {
    DLOG_ASSERT(std::ranges::binary_search(own.nodes, self), self);
    if (!own.members.empty() && !own.is_refilling && !own.has_standalone_data()) {
        return {.membership = Membership{.cluster_id = own.cluster_id, .members = own.members}};
    }
    Formation outcome;
    for (const auto& [node, other] : heard) {
        if (other.members.empty() || other.has_standalone_data()) continue;
        if (own.has_standalone_data()) {
            return {.error = "This node has data from running standalone, and " + node_text(node) +
                             " is already in a cluster. To join that cluster, choose an empty "
                             "directory with --data-dir."};
        }
        outcome = join(self, own, node, other);
        if (outcome.membership) return outcome;
    }
    if (!outcome.waits_for.empty()) return outcome;
    if (own.is_refilling) return {.waits_for = "no other node of the cluster answers"};
    return found_cluster(self, own, heard);
}

Buffer encode_introduction(const Introduction& introduction) {
    IntroductionRecord record;
    record.folder_id = introduction.folder_id;
    for (const NodeId node : introduction.nodes) record.nodes.push_back(node.value);
    for (const auto& [node, folder_id] : introduction.members) {
        record.members.push_back({.node_id = node.value, .folder_id = folder_id});
    }
    record.cluster_id = introduction.cluster_id;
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
    Introduction introduction{.folder_id = std::move(record->folder_id)};
    for (const std::int32_t node : record->nodes) introduction.nodes.emplace_back(node);
    for (auto& member : record->members) {
        introduction.members.emplace(NodeId(member.node_id), std::move(member.folder_id));
    }
    introduction.cluster_id = std::move(record->cluster_id);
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
