#include "operators.h"

#include <optional>
#include <utility>

#include "clients.h"
#include "metadata/features.h"
#include "port/clock.h"
#include "protocol/error_code.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/list_partition_reassignments.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/update_features.h"

namespace dlog::simtest {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::size_t kReplicas = 3;

/// `count` of the nodes in any order.
std::vector<std::int32_t> any_nodes(Random& random, std::size_t nodes, std::size_t count) {
    std::vector<std::int32_t> all;
    for (std::size_t node = 1; node <= nodes; ++node) all.push_back(static_cast<int>(node));
    shuffle(all, random);
    all.resize(count);
    return all;
}

/// Requests a reassignment, or cancels the current one if `replicas` is unset. Returns true if the
/// request was accepted.
Task<bool> move_one(Clients& clients, Wire& wire, Target target,
                    std::optional<std::vector<std::int32_t>> replicas) {
    protocol::AlterPartitionReassignmentsRequest request;
    request.timeout_ms = 5000;
    auto& topic = request.topics.emplace_back();
    topic.name = target.topic;
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = target.partition;
    const bool goes_back = !replicas;
    partition.replicas = std::move(replicas);
    const auto reply = co_await Wire::call(wire, 0, std::move(request));
    if (!reply || reply->message.responses.empty()) co_return false;
    const ErrorCode code = reply->message.responses.at(0).partitions.at(0).error_code;
    const bool is_over = goes_back && code == ErrorCode::kNoReassignmentInProgress;
    // Some nodes may still be missing.
    const bool is_early = code == ErrorCode::kInvalidReplicaAssignment;
    if (code != ErrorCode::kNone && !is_over && !is_early && !is_passing(clients, code)) {
        clients.history.fail("moving a partition was refused with " +
                             std::to_string(static_cast<int>(code)));
    }
    co_return code == ErrorCode::kNone;
}

Task<bool> are_moves_over(Wire& wire) {
    protocol::ListPartitionReassignmentsRequest request;
    request.timeout_ms = 5000;
    const auto reply = co_await Wire::call(wire, 0, std::move(request));
    co_return reply && reply->message.error_code == ErrorCode::kNone &&
        reply->message.topics.empty();
}

Task<bool> are_all_listed(Clients& clients, Wire& wire) {
    protocol::MetadataRequest request;
    request.topics.emplace();  // none
    const auto reply = co_await Wire::call(wire, 12, std::move(request));
    co_return reply && reply->message.brokers.size() == clients.nodes.size();
}

}  // namespace

Task<void> move_partitions(Clients& clients, std::vector<Target>& targets,
                           std::set<std::string> on_all_nodes, std::uint64_t seed) {
    Random random(seed);
    Wire wire(clients.ports, clients.nodes);
    ++clients.busy_producers;
    while (clients.is_producing) {
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(20, 1500)));
        if (targets.empty()) continue;
        const Target target = targets[random.below(targets.size())];
        const bool is_on_all = on_all_nodes.contains(target.topic);
        const std::size_t nodes = clients.nodes.size();
        std::optional<std::vector<std::int32_t>> replicas;
        if (!random.chance(1, 5))
            replicas = any_nodes(random, nodes, is_on_all ? nodes : kReplicas);
        (void)co_await move_one(clients, wire, target, std::move(replicas));
    }
    while (!co_await are_moves_over(wire)) {
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    }
    --clients.busy_producers;
}

Task<void> reassign(Clients& clients, Target target, std::vector<std::int32_t> replicas) {
    Wire wire(clients.ports, clients.nodes);
    while (!co_await move_one(clients, wire, target, replicas)) {
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    }
}

Task<void> upgrade(Clients& clients) {
    Wire wire(clients.ports, clients.nodes);
    while (clients.is_producing && !co_await are_all_listed(clients, wire)) {
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    }
    clients.may_upgrade = true;
    while (clients.is_producing && !clients.is_upgraded) {
        protocol::UpdateFeaturesRequest request;
        request.timeout_ms = 5000;
        request.feature_updates.push_back({.feature = std::string(metadata::kFeatureName),
                                           .max_version_level = kNextFeatureLevel});
        const auto reply = co_await Wire::call(wire, 1, std::move(request));
        const ErrorCode code = reply ? reply->message.error_code : ErrorCode::kRequestTimedOut;
        clients.is_upgraded = code == ErrorCode::kNone;
        // Some nodes may still have the old program.
        const bool is_early = code == ErrorCode::kInvalidUpdateVersion;
        if (!clients.is_upgraded && !is_early && !is_passing(clients, code)) {
            clients.history.fail("an upgrade was refused with " +
                                 std::to_string(static_cast<int>(code)));
        }
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    }
}

}  // namespace dlog::simtest
