#include "control/replica_survey.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/assert.h"
#include "consensus/raft/wire_epochs.h"
#include "control/cluster_side.h"
#include "control/messages/node_calls.h"
#include "metadata/recovery/unclean_recovery.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

namespace raft = consensus::raft;
using port::Task;
using WireReport = SurveyReply::SurveyReport;

namespace {

constexpr std::size_t kPartitionsOfCall = 200;
constexpr Duration kSurveyTimeout = seconds(2);

void put_report(const raft::ReplicaReport& report, WireReport& wire) {
    wire.rescue = report.rescue.value;
    wire.term = report.term.value;
    for (const raft::TermStart& epoch : report.epochs) {
        wire.epochs.push_back({.term = epoch.term.value, .start = epoch.start.value});
    }
    wire.end = report.end.value;
    raft::put_configuration(report.configuration, wire);
    wire.may_vote = report.may_vote;
    wire.leader = report.leader.value_or(NodeId(-1)).value;
    wire.may_commit = report.may_commit;
    wire.open_transaction = report.open_transaction.value;
}

/// Returns nullopt if the report is inconsistent.
std::optional<raft::ReplicaReport> take_report(NodeId node, const WireReport& wire) {
    raft::ReplicaReport report{.node = node,
                               .rescue = raft::RecoveryId(wire.rescue),
                               .term = LeaderEpoch(wire.term),
                               .epochs = {},
                               .end = Offset(wire.end),
                               .configuration = raft::take_configuration(wire),
                               .may_vote = wire.may_vote,
                               .may_commit = wire.may_commit,
                               .open_transaction = Offset(wire.open_transaction)};
    if (wire.leader >= 0) report.leader = NodeId(wire.leader);
    for (const auto& epoch : wire.epochs) {
        const raft::TermStart next{LeaderEpoch(epoch.term), Offset(epoch.start)};
        const bool follows = report.epochs.empty() || (report.epochs.back().term < next.term &&
                                                       report.epochs.back().start <= next.start);
        const bool is_within = raft::is_position(epoch.term, epoch.start) &&
                               next.term <= report.term && next.start <= report.end;
        if (!follows || !is_within) return std::nullopt;
        report.epochs.push_back(next);
    }
    if (!raft::is_term(wire.term) || !is_valid(report.configuration)) return std::nullopt;
    return report;
}

/// Runs on the core that owns the partition.
Task<WireReport> report_here(node::Core& core, raft::GroupId group) {
    const port::Gate::Hold hold = core.work.enter();
    WireReport wire;
    const node::MetadataPtr view = core.view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(group.topic);
    if (topic == nullptr || !topic->has(group.partition.value) || core.stopping.is_raised()) {
        co_return wire;
    }
    const auto report = co_await core.cluster_side->keeper().report(
        {.topic = topic->first_name(), .topic_id = group.topic, .partition = group.partition},
        topic->log_config);
    wire.revision = topic->partition(group.partition.value).revision;
    if (report) put_report(*report, wire);
    co_return wire;
}

/// The partitions to query on one node, as indexes into the survey.
using Places = std::vector<std::size_t>;

struct Round {
    node::Core* home;
    const node::MetadataSnapshot& view;
    std::span<const raft::GroupId> groups;
    Survey survey;
    port::Gate asking;

    [[nodiscard]] const metadata::PartitionState& partition(std::size_t place) const {
        return view.find(groups[place].topic)->partition(groups[place].partition.value);
    }
};

Task<std::optional<SurveyReply>> survey_node(Round* round, NodeId node,
                                             std::span<const std::size_t> places) {
    SurveyCall call;
    for (const std::size_t place : places) {
        call.partitions.push_back({.topic_id = round->groups[place].topic,
                                   .partition = round->groups[place].partition.value});
    }
    node::Core& home = *round->home;
    Buffer question = replicas::encode_body(std::move(call));
    std::optional<Buffer> bytes;
    if (node == home.config.node_id) {
        bytes = co_await answer_survey_call(home, std::move(question));
    } else {
        bytes = co_await home.cluster_side->ask(node, replicas::kSurveyCall, std::move(question),
                                                home.ports.clock.now() + kSurveyTimeout);
    }
    auto answer = bytes ? replicas::decode_body<SurveyReply>(bytes->view()) : std::nullopt;
    if (answer && answer->reports.size() != places.size()) answer.reset();
    co_return answer;
}

Task<void> ask_node(Round* round, NodeId node, Places all, port::Gate::Hold /*hold*/) {
    std::span<const std::size_t> left(all);
    while (!left.empty()) {
        const auto places = left.first(std::min(left.size(), kPartitionsOfCall));
        const auto answer = co_await survey_node(round, node, places);
        if (!answer) break;
        const LeaderEpoch epoch(answer->node_epoch);
        if (round->survey.node_epochs.try_emplace(node, epoch).first->second != epoch) break;
        for (std::size_t i = 0; i < places.size(); ++i) {
            const WireReport& wire = answer->reports[i];
            Survey::Partition& partition = round->survey.partitions[places[i]];
            auto report = wire.epochs.empty() ? std::nullopt : take_report(node, wire);
            const bool is_understood = report || wire.epochs.empty();
            if (!is_understood || wire.revision != round->partition(places[i]).revision) {
                partition.unsure = node;
            } else if (report) {
                partition.reports.push_back(*std::move(report));
            }
        }
        left = left.subspan(places.size());
    }
    for (const std::size_t place : left) round->survey.partitions[place].unsure = node;
}

}  // namespace

Task<Survey> survey_replicas(node::Core* home, node::MetadataPtr view,
                             std::vector<raft::GroupId> groups) {
    DLOG_ASSERT(home->id() == node::kControllerCore, home->id());
    Round round{.home = home, .view = *view, .groups = groups};
    round.survey.partitions.resize(groups.size());
    std::map<NodeId, Places> asked;
    for (std::size_t place = 0; place < groups.size(); ++place) {
        for (const NodeId node : metadata::recovery_candidates(round.partition(place))) {
            if (home->shared.cluster->leaders().is_heard(node)) asked[node].push_back(place);
        }
    }
    for (auto& [node, places] : asked) {
        home->ports.spawn.spawn(ask_node(&round, node, std::move(places), round.asking.enter()));
    }
    while (round.asking.held() > 0) co_await round.asking.left().wait();
    // Sort by node, so that the choice among replicas with equal logs does not depend on response
    // order.
    for (Survey::Partition& partition : round.survey.partitions) {
        std::ranges::sort(partition.reports, {}, &raft::ReplicaReport::node);
    }
    co_return std::move(round.survey);
}

Task<std::optional<Buffer>> answer_survey_call(node::Core& core, Buffer question) {
    const auto call = replicas::decode_body<SurveyCall>(question.view());
    if (!call || call->partitions.size() > kPartitionsOfCall) co_return std::nullopt;
    SurveyReply answer;
    answer.node_epoch = core.shared.dir.meta.epoch.value;
    for (const auto& asked : call->partitions) {
        if (asked.partition < 0) co_return std::nullopt;
        const raft::GroupId group{.topic = asked.topic_id,
                                  .partition = PartitionId(asked.partition)};
        const CoreId owner =
            replicas::owner_of(group.topic, group.partition, core.ports.spawn.core_count());
        answer.reports.push_back(
            co_await node::on(&core, &core.other(owner),
                              [group](node::Core& there) { return report_here(there, group); }));
    }
    co_return replicas::encode_body(std::move(answer));
}

}  // namespace dlog::control
