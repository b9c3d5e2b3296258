#include "autopilot/actions.h"

#include <utility>

#include "control/controller.h"
#include "metadata/settings/range_partitioning.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::autopilot {

using planner::Action;
using planner::Decision;
using port::Task;

namespace {

std::string error_of(const metadata::Rejection& result) {
    if (result.code == protocol::ErrorCode::kNone) return {};
    return result.message.empty() ? std::string(protocol::error_code_name(result.code))
                                  : result.message;
}

bool is_reassignment(Action action) {
    return action == Action::kReplaceReplica || action == Action::kCancelMove ||
           action == Action::kMoveReplica || action == Action::kMoveLeader;
}

std::string replace_controller(node::Core& home, const Decision& decision) {
    const auto log = home.shared.cluster->at(home.id()).replicas().find(replicas::kMetadataGroup);
    if (log == nullptr || !log->partition()->leadership().knows_committed ||
        log->group().history().configuration().is_joint())
        return "The controller quorum is changing.";
    log->change_voters(decision.nodes, 0);
    return {};
}

Task<std::string> fill_node(control::Controller* controller, NodeId node) {
    metadata::AlterConfigs request;
    request.resources.push_back(
        {.type = metadata::ConfigResource::kBroker,
         .name = std::to_string(node.value),
         .changes = {{.name = std::string(node::kFillingSetting), .value = "true"}}});
    co_return error_of((co_await controller->change(std::move(request))).at(0));
}

Task<std::string> change_ranges(control::Controller* controller, const Decision* decision) {
    const metadata::TopicPtr topic = controller->state().topic(decision->topic);
    if (topic == nullptr || topic->id != decision->topic_id) co_return "The topic was deleted.";
    std::vector<std::int32_t> parents{decision->partition};
    if (decision->action == Action::kMerge) parents.push_back(decision->merged_partition);
    const auto reply = co_await controller->change(metadata::split_or_merge(*topic, parents));
    co_return error_of(reply.at(0).second);
}

}  // namespace

Task<std::vector<std::string>> start_actions(node::Core* home,
                                             const std::vector<Decision>* decisions) {
    control::Controller* const controller = home->shared.controller;
    std::vector<std::string> errors(decisions->size());
    metadata::AlterPartitionReassignments moves;
    for (const Decision& decision : *decisions) {
        if (!is_reassignment(decision.action)) continue;
        moves.partitions.push_back({.topic = decision.topic,
                                    .partition = decision.partition,
                                    .replicas = decision.nodes,
                                    .expected = {{decision.topic_id, decision.revision}}});
    }
    metadata::AlterPartitionReassignmentsReply results;
    if (!moves.partitions.empty()) results = co_await controller->change(std::move(moves));
    auto result = results.begin();
    for (std::size_t i = 0; i < errors.size(); ++i) {
        const Decision& decision = (*decisions)[i];
        if (is_reassignment(decision.action)) errors[i] = error_of(*result++);
        if (decision.action == Action::kFillNode)
            errors[i] = co_await fill_node(controller, decision.node);
        if (decision.action == Action::kSplit || decision.action == Action::kMerge)
            errors[i] = co_await change_ranges(controller, &decision);
    }
    // This comes last, because a change of the voters starts an election.
    for (std::size_t i = 0; i < errors.size(); ++i) {
        if ((*decisions)[i].action == Action::kReplaceController)
            errors[i] = replace_controller(*home, (*decisions)[i]);
    }
    co_return errors;
}

}  // namespace dlog::autopilot
