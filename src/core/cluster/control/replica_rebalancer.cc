#include "control/replica_rebalancer.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "control/controller.h"
#include "metadata/nodes.h"
#include "metadata/reassignment_plan.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "port/clock.h"

namespace dlog::control {

using metadata::NodeStatus;
using port::Task;

namespace {

constexpr Duration kMoveInterval = seconds(1);
/// The limit on concurrent reassignments. Reassignments started by users count towards it.
constexpr std::size_t kMovesAtOnce = 20;

bool is_set(const metadata::State& state, NodeId node, std::string_view setting) {
    const metadata::ConfigMap& configs = state.broker_configs(node);
    const auto found = configs.find(setting);
    return found != configs.end() && metadata::parse_boolean(found->second).value_or(false);
}

/// Moves some replicas off the node, unless too many reassignments are in progress.
Task<void> drain(node::Core* home, NodeId node) {
    Controller& controller = *home->shared.controller;
    const std::size_t moving = metadata::list_reassignments(controller.state(), {}).size();
    if (moving >= kMovesAtOnce) co_return;
    const metadata::Defaults defaults = controller.defaults();
    metadata::DrainPlan plan = metadata::plan_drain(
        controller.state(), node, defaults.scatter_width, kMovesAtOnce - moving, defaults.down);
    if (plan.moves.empty()) co_return;
    home->ports.log.info("moving replicas off a draining node",
                         {{"node", node}, {"moving", plan.moves.size()}, {"left", plan.left}});
    (void)co_await controller.change(
        metadata::AlterPartitionReassignments{.partitions = std::move(plan.moves)});
}

/// Moves some replicas to the node. Once the node has its share, clears its node.filling setting.
Task<void> fill(node::Core* home, NodeId node) {
    Controller& controller = *home->shared.controller;
    const auto moving = metadata::list_reassignments(controller.state(), {});
    if (moving.size() >= kMovesAtOnce) co_return;
    const metadata::Defaults defaults = controller.defaults();
    // A node that is down would seem to have its share.
    if (std::ranges::count(defaults.down, node) > 0) co_return;
    auto moves = metadata::plan_fill(controller.state(), node, defaults.scatter_width,
                                     kMovesAtOnce - moving.size(), defaults.down);
    if (!moves.empty()) {
        home->ports.log.info("moving replicas to a filling node",
                             {{"node", node}, {"moving", moves.size()}});
        (void)co_await controller.change(
            metadata::AlterPartitionReassignments{.partitions = std::move(moves)});
        co_return;
    }
    const bool is_getting_some = std::ranges::any_of(moving, [&](const auto& one) {
        return std::ranges::find(one.adding, node) != one.adding.end();
    });
    if (is_getting_some) co_return;
    metadata::AlterConfigs done;
    done.resources.push_back({.type = metadata::ConfigResource::kBroker,
                              .name = std::to_string(node.value),
                              .changes = {{.name = std::string(node::kFillingSetting),
                                           .operation = metadata::ConfigOperation::kDelete}}});
    (void)co_await controller.change(std::move(done));
}

Task<void> look_at(node::Core* home, NodeId node) {
    Controller& controller = *home->shared.controller;
    const auto known = controller.state().nodes().find(node);
    // The node may have been removed while other nodes were being processed.
    if (known == controller.state().nodes().end()) co_return;
    const NodeStatus status = known->second.status;
    const bool is_to_drain = is_set(controller.state(), node, node::kDrainingSetting);
    if (!is_to_drain && status == NodeStatus::kDraining) {
        (void)co_await controller.change(metadata::ResumeNode{.node = node});
    } else if (is_to_drain && status == NodeStatus::kActive) {
        const metadata::Rejection rejection =
            co_await controller.change(metadata::DrainNode{.node = node});
        if (rejection.code != protocol::ErrorCode::kNone) {
            home->ports.log.warn("cannot drain a node",
                                 {{"node", node}, {"reason", rejection.message}});
        }
    } else if (is_to_drain) {
        co_await drain(home, node);
    } else if (is_set(controller.state(), node, node::kFillingSetting)) {
        co_await fill(home, node);
    }
}

}  // namespace

Task<void> move_replicas(node::Core* home) {
    const port::Gate::Hold hold = home->work.enter();
    port::Clock& clock = home->ports.clock;
    Controller& controller = *home->shared.controller;
    while (co_await home->stopping.pause_for(clock, kMoveInterval)) {
        if (controller.leader() != home->config.node_id) continue;
        std::vector<NodeId> nodes;
        for (const auto& [node, state] : controller.state().nodes()) nodes.push_back(node);
        for (const NodeId node : nodes) {
            if (!home->stopping.is_raised()) co_await look_at(home, node);
        }
    }
}

}  // namespace dlog::control
