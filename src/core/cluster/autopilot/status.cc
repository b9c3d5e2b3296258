#include "autopilot/status.h"

#include <algorithm>
#include <string>
#include <utility>

#include "autopilot/autopilot.h"
#include "base/json.h"
#include "base/system_topics.h"
#include "control/controller.h"
#include "node/log_replay.h"
#include "node/singleton_leader.h"
#include "protocol/types.h"
#include "replicas/call_body.h"

namespace dlog::autopilot {

using planner::StatusEntries;
using port::Task;
using protocol::ErrorCode;

namespace {

using Status = std::expected<StatusEntries, metadata::Rejection>;

Task<std::optional<StatusEntries>> read_decisions(node::Core* owner, TopicId topic,
                                                  std::int64_t count) {
    const partition::PartitionPtr log = owner->shard.find(topic, PartitionId(0));
    if (log == nullptr || !log->leadership().knows_committed || owner->stopping.is_raised())
        co_return std::nullopt;
    const port::Gate::Hold hold = owner->work.enter();
    Offset next = std::max(log->log_start_offset(), log->high_watermark() - count);
    StatusEntries entries;
    const auto add = [&](const record::BatchHeader&, const record::Record& one) {
        // A topic of this name may be older than the autopilot, and hold anything.
        const std::string_view json = as_text(one.value.value_or(ByteView()));
        if (json.starts_with("{\"time\":") && std::ssize(json) <= protocol::kStringSizeMax)
            entries.emplace_back(planner::kDecisionsSection, json);
        return std::expected<void, std::string>();
    };
    if (!co_await node::replay_log(*owner, log, &next, add)) co_return std::nullopt;
    entries.erase(entries.begin(), entries.end() - std::min(std::ssize(entries), count));
    co_return entries;
}

Task<bool> add_entries(node::Core* home, std::optional<NodeId> node, std::int64_t decision_count,
                       StatusEntries* entries) {
    if (!node) co_return false;
    const StatusCall call{.decision_count = static_cast<std::int32_t>(decision_count)};
    const auto body = co_await call_node(home, *node, replicas::kAutopilotStatusCall,
                                         replicas::encode_body(call));
    auto reply = body ? replicas::decode_body<StatusReply>(body->view()) : std::nullopt;
    if (!reply) co_return false;
    for (auto& entry : reply->entries)
        entries->emplace_back(std::move(entry.section), std::move(entry.json));
    co_return true;
}

Task<Status> describe_at_home(node::Core* home, std::int64_t decision_count) {
    StatusEntries entries;
    if (!co_await add_entries(home, home->shared.controller->leader(), 0, &entries)) {
        co_return metadata::reject(ErrorCode::kNotController,
                                   "The autopilot runs on the controller, which does not respond.");
    }
    const node::TopicView* const topic = home->view->find(kAutopilotTopicName);
    if (topic == nullptr || decision_count == 0) co_return entries;
    if (!co_await add_entries(home, node::first_leader(*home, topic->topic->id), decision_count,
                              &entries))
        entries.emplace_back(planner::kWarningsSection,
                             json_string("The decisions are missing, because the topic "
                                         "__autopilot has no leader."));
    co_return entries;
}

}  // namespace

Task<Status> describe(node::Core* core, access::Caller caller, std::int64_t decision_count) {
    const metadata::State& state = core->view->state();
    if (!state.rules().may(core->config.access, caller, access::Operation::kAlter,
                           access::ResourceType::kCluster, access::kClusterName)) {
        co_return metadata::reject(
            ErrorCode::kClusterAuthorizationFailed,
            "The autopilot's status needs the Alter privilege on the cluster.");
    }
    if (decision_count < 0 || decision_count > planner::kShownDecisionsMax) {
        co_return metadata::reject(ErrorCode::kInvalidRequest,
                                   "The number of decisions must be from 0 to " +
                                       std::to_string(planner::kShownDecisionsMax) + ".");
    }
    co_return co_await node::on(core, &core->other(node::kControllerCore), [=](node::Core& home) {
        return describe_at_home(&home, decision_count);
    });
}

Task<std::optional<Buffer>> serve_status_call(node::Core& core, Buffer body) {
    const auto call = replicas::decode_body<StatusCall>(body.view());
    if (!call || call->decision_count < 0 || core.view == nullptr) co_return std::nullopt;
    std::optional<StatusEntries> entries;
    if (call->decision_count == 0) {
        co_await node::on(&core, &core.other(node::kControllerCore), [&](node::Core& home) {
            if (home.view != nullptr && home.shared.controller->leader() == home.config.node_id)
                entries = home.part<Autopilot>().status();
        });
    } else if (const node::TopicView* const topic = core.view->find(kAutopilotTopicName)) {
        const std::int64_t count = std::min(call->decision_count, planner::kShownDecisionsMax);
        entries = co_await node::on(&core, &core.other(topic->owner(0)),
                                    [id = topic->topic->id, count](node::Core& owner) {
                                        return read_decisions(&owner, id, count);
                                    });
    }
    if (!entries) co_return std::nullopt;
    StatusReply reply;
    for (auto& [section, json] : *entries)
        reply.entries.push_back({std::move(section), std::move(json)});
    co_return replicas::encode_body(std::move(reply));
}

}  // namespace dlog::autopilot
