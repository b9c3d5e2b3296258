#include "snapshots/definitions/recovery.h"

#include <map>
#include <utility>
#include <variant>

#include "base/log.h"
#include "base/system_topics.h"
#include "control/catalog_calls.h"
#include "control/controller.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/transactions.h"
#include "node/metric_sums.h"
#include "port/run_all.h"
#include "snapshots/definitions/messages/definition_calls.h"
#include "snapshots/definitions/peer.h"

namespace dlog::definitions {

using port::Task;
namespace transaction = coordination::transaction;

namespace {

constexpr Duration kRecoveryInterval = milliseconds(100);
constexpr Duration kRecoveryFinishTimeout = seconds(2);
/// A committer that is up normally finishes its change itself, also if its session has ended.
constexpr Duration kPendingAgeMax = seconds(60);

Task<std::optional<ResolveReply>> resolve_here(node::Core* home, ResolveCall call) {
    const coordinators::TransactionResult result = co_await coordinators::call_transaction(
        home, call.transactional_id,
        transaction::Resolve{
            .transactional_id = call.transactional_id,
            .producer = {ProducerId(call.producer_id), ProducerEpoch(call.producer_epoch)}});
    // The coordinator may have resumed this coroutine, and has other replies to send.
    co_await port::yield(home->ports.spawn);
    if (!result) co_return std::nullopt;
    ResolveReply reply;
    reply.commit_time = std::get<transaction::Outcome>(result->message).commit_time.value;
    co_return reply;
}

Task<std::optional<Buffer>> serve_resolve_call(node::Core& core, Buffer request) {
    auto call = replicas::decode_body<ResolveCall>(request.view());
    if (!call || core.view == nullptr) co_return std::nullopt;
    const auto reply = co_await resolve_here(&core, *std::move(call));
    if (!reply) co_return std::nullopt;
    co_return replicas::encode_body(*reply);
}

}  // namespace

std::optional<coordinators::LogPlace> coordinator_of(const node::Core& core,
                                                     const metadata::Committer& committer) {
    const node::TopicView* const topic = core.view->find(kTransactionsTopicName);
    if (topic == nullptr || committer.transactional_id.empty()) return std::nullopt;
    return coordinators::LogPlace{
        topic->topic->id, PartitionId(coordinators::partition_of(committer.transactional_id,
                                                                 topic->partition_count()))};
}

Task<std::optional<metadata::Finish>> resolve(node::Core* home, metadata::ChangeId change,
                                              metadata::Committer committer) {
    if (committer.transactional_id.empty()) co_return metadata::Finish{.id = change};
    const auto coordinator = coordinator_of(*home, committer);
    if (!coordinator) co_return std::nullopt;
    const auto leaders = co_await coordinators::find_leaders(home, std::vector(1, *coordinator));
    const std::optional<NodeId> leader = leaders.front();
    if (!leader) co_return std::nullopt;
    ResolveCall call;
    call.transactional_id = std::move(committer.transactional_id);
    call.producer_id = committer.producer_id;
    call.producer_epoch = committer.producer_epoch;
    auto request =
        leader == home->config.node_id
            ? resolve_here(home, std::move(call))
            : call_peer<ResolveReply>(home, *leader, replicas::kResolveCall, std::move(call));
    const std::optional<ResolveReply> reply = co_await std::move(request);
    if (!reply || !is_hybrid_time(reply->commit_time)) co_return std::nullopt;
    co_return metadata::Finish{
        .id = change, .commits = reply->commit_time > 0, .time = HybridTime(reply->commit_time)};
}

void Recovery::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (core_.id() != node::kControllerCore || core_.stopping.is_raised()) return;
    if (core_.view->state().pending_changes().empty()) return;
    if (!std::exchange(is_watching_, true)) core_.ports.spawn.spawn(watch());
}

std::vector<node::Call> Recovery::calls() {
    return {{replicas::kResolveCall, serve_resolve_call}};
}

void Recovery::measure(node::MetricSums& sums) const {
    sums.counter("dlog_definitions_recovered_total",
                 "DDL commits that this node finished because their own node had failed.",
                 recovered_);
}

Task<void> Recovery::watch() {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    std::map<metadata::ChangeId, Instant> first_seen;
    while (co_await core_.stopping.pause_for(clock, kRecoveryInterval)) {
        const auto& pending = core_.view->state().pending_changes();
        if (pending.empty()) break;
        std::erase_if(first_seen, [&](const auto& one) { return !pending.contains(one.first); });
        const bool is_controller = core_.shared.controller->leader() == core_.config.node_id;
        std::vector<Task<void>> recoveries;
        for (const auto& [id, change] : pending) {
            const Duration age =
                clock.now() - first_seen.try_emplace(id, clock.now()).first->second;
            if (is_controller && is_abandoned(change->committer.process, age)) {
                recoveries.push_back(recover(change));
            }
        }
        co_await port::run_all(&core_.ports.spawn, std::move(recoveries));
    }
    is_watching_ = false;
}

bool Recovery::is_abandoned(const metadata::NodeProcess& process, Duration age) const {
    if (age >= kPendingAgeMax) return true;
    if (process.node == core_.config.node_id) return process.epoch != core_.shared.dir.meta.epoch;
    return metadata::has_ended(core_.view->state(), process) || !is_up(core_, process.node);
}

Task<void> Recovery::recover(metadata::PendingChangePtr change) {
    const auto request = co_await resolve(&core_, change->id, change->committer);
    if (!request) co_return;
    const metadata::FinishReply finished = co_await control::finish_change(
        &core_, *request, core_.ports.clock.now() + kRecoveryFinishTimeout);
    if (!finished) co_return;
    ++recovered_;
    core_.ports.log.warn("finished a DDL commit whose node is down or has restarted",
                         {{"node", change->committer.process.node.value},
                          {"outcome", finished->is_committed ? "committed" : "rolled back"}});
}

}  // namespace dlog::definitions
