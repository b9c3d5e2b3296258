#include "control/unclean_recovery.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "base/log.h"
#include "base/system_topics.h"
#include "consensus/raft/unclean_recovery_rules.h"
#include "control/controller.h"
#include "control/replica_survey.h"
#include "metadata/recovery/unclean_recovery.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/data_directory.h"
#include "node/metric_sums.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

namespace raft = consensus::raft;
using metadata::Rejection;
using port::Task;
using protocol::ErrorCode;

namespace {

constexpr Duration kRescueInterval = milliseconds(500);
/// How long a partition must lack a quorum before an unclean election. Nodes that merely restart
/// are back by then.
constexpr Duration kUncleanAfter = seconds(5);
/// How long the reply waits for the survivors to become leaders.
constexpr Duration kLeadersPatience = seconds(2);
/// Bounds the set of conflicting recoveries, because handshakes are external input.
constexpr std::size_t kRivalsMax = 16;

Rejection not_needed() {
    return {ErrorCode::kElectionNotNeeded, "The partition has a quorum."};
}

/// Estimates from the leader's last announcement whether the partition can commit. If false, the
/// replicas must be queried to be sure.
bool seems_to_commit(const replicas::Leaders& leaders, const node::TopicView& topic,
                     std::int32_t number) {
    const metadata::PartitionState& partition = topic.partition(number);
    const replicas::Lead* const lead = leaders.find({topic.topic->id, PartitionId(number)});
    if (lead == nullptr || lead->epoch < partition.rescue.term) return false;
    // During a reassignment the group may need a quorum of either set of voters.
    const std::size_t voters = partition.holders().size();
    const std::size_t quorum = metadata::group_quorum_of(topic.config, voters);
    const auto heard =
        std::ranges::count_if(lead->in_sync, [&](NodeId node) { return leaders.is_heard(node); });
    return std::cmp_greater_equal(heard, quorum == 0 ? voters / 2 + 1 : quorum);
}

bool allows_unclean_election(const node::TopicView& topic) {
    // Losing a transaction's end record would commit the transaction in only some of its
    // partitions. Losing a list entry would hide records that are only in the object store.
    const bool needs_own_setting =
        topic.topic->name == kTransactionsTopicName || topic.topic->name == kTiersTopicName;
    return topic.config.unclean_leader_election &&
           (!needs_own_setting || metadata::sets_unclean_election(topic.topic->configs));
}

/// A partition whose replicas will be queried for their state.
struct Case {
    const node::TopicView* topic = nullptr;
    std::int32_t number = 0;
    Offset end_least;
    std::size_t outcome = 0;  ///< Index in the reply.

    [[nodiscard]] raft::GroupId group() const { return {topic->topic->id, PartitionId(number)}; }
};

/// Processes one recovery request, from the first check to the decision.
class Attempt {
  public:
    Attempt(node::Core& home, const RecoveryRequest& request)
        : home_(home), view_(home.view), request_(request) {}

    /// Returns the recoveries to perform. `outcomes` gives the reason for each partition that is
    /// skipped.
    Task<metadata::RescuePartitions> plan() {
        find_cases();
        metadata::RescuePartitions wanted;
        if (cases_.empty()) co_return wanted;
        std::vector<raft::GroupId> groups;
        for (const Case& one : cases_) groups.push_back(one.group());
        const Survey survey = co_await survey_replicas(&home_, view_, std::move(groups));
        for (std::size_t i = 0; i < cases_.size(); ++i) {
            const Case& one = cases_[i];
            auto rescue = judge(one, survey.partitions[i]);
            if (!rescue) {
                outcomes[one.outcome].rejection = std::move(rescue.error());
                continue;
            }
            planned.push_back(one.outcome);
            wanted.partitions.push_back({.topic = one.topic->topic->id,
                                         .partition = one.number,
                                         .revision = one.topic->partition(one.number).revision,
                                         .survivor_epoch = survey.node_epochs.at(rescue->survivor),
                                         .rescue = *std::move(rescue)});
        }
        co_return wanted;
    }

    std::vector<RecoveryOutcome> outcomes;
    /// The index in `outcomes` of each recovery returned by `plan`.
    std::vector<std::size_t> planned;

  private:
    [[nodiscard]] bool is_stuck(const node::TopicView& topic, std::int32_t number) const {
        replicas::Cluster* const cluster = home_.shared.cluster;
        return cluster != nullptr && !seems_to_commit(cluster->leaders(), topic, number);
    }

    void find_cases() {
        if (!request_.partitions) {
            for (const auto& [name, state] : view_->state().topics()) {
                const node::TopicView& topic = *view_->find(state->id);
                for (std::int32_t number = 0; number < topic.partition_count(); ++number) {
                    if (is_stuck(topic, number)) add_case(topic, number, Offset{});
                }
            }
            return;
        }
        std::set<std::pair<std::string_view, std::int32_t>> named;
        for (const RecoveryRequest::Partition& asked : *request_.partitions) {
            if (!named.emplace(asked.topic, asked.number).second) continue;
            const node::TopicView* const topic = view_->find(asked.topic);
            const bool is_there = topic != nullptr && topic->has(asked.number);
            if (is_there && is_stuck(*topic, asked.number)) {
                add_case(*topic, asked.number, asked.end_least);
                continue;
            }
            const Rejection unknown{ErrorCode::kUnknownTopicOrPartition,
                                    "There is no such partition."};
            outcomes.push_back({.topic = asked.topic,
                                .partition = asked.number,
                                .rejection = is_there ? not_needed() : unknown});
        }
    }

    void add_case(const node::TopicView& topic, std::int32_t number, Offset end_least) {
        cases_.push_back({&topic, number, end_least, outcomes.size()});
        outcomes.push_back({.topic = topic.topic->name,
                            .partition = number,
                            .replicas = metadata::recovery_candidates(topic.partition(number)),
                            .is_verified = topic.config.verification});
    }

    [[nodiscard]] std::optional<Rejection> rejection_for(const node::TopicView& topic) const {
        if (topic.config.spreads_records) {
            return Rejection{ErrorCode::kPolicyViolation,
                             "With replication.mode=record, no single replica has all records. "
                             "Bring the partition's nodes back, or delete the topic."};
        }
        if (topic.config.verification && !request_.includes_verified) {
            return Rejection{ErrorCode::kPolicyViolation,
                             "The topic is verified and would lose records that were proven. Only "
                             "dlog cluster recover allows that."};
        }
        return std::nullopt;
    }

    std::expected<raft::UncleanRecovery, Rejection> judge(const Case& one,
                                                          const Survey::Partition& found) {
        const auto unavailable = [](std::string why) {
            return std::unexpected(
                Rejection{ErrorCode::kEligibleLeadersNotAvailable, std::move(why)});
        };
        RecoveryOutcome& outcome = outcomes[one.outcome];
        for (const NodeId node : outcome.replicas) {
            const auto report = std::ranges::find(found.reports, node, &raft::ReplicaReport::node);
            if (report == found.reports.end()) outcome.silent.push_back(node);
        }
        if (found.unsure) {
            return unavailable("Node " + std::to_string(found.unsure->value) +
                               " is up but did not report its replica. Try again.");
        }
        if (found.reports.empty()) {
            return unavailable(
                "No replica is available. If one of the partition's nodes is up, check its log. "
                "Otherwise start one; with an empty data directory the partition starts empty.");
        }
        const raft::UncleanRecovery& last = one.topic->partition(one.number).rescue;
        const raft::Diagnosis diagnosis = raft::diagnose(found.reports, last.id);
        if (!diagnosis.needs_recovery) return std::unexpected(not_needed());
        if (auto rejection = rejection_for(*one.topic))
            return std::unexpected(*std::move(rejection));
        const raft::ReplicaReport& survivor = *diagnosis.survivor;
        outcome.survivor = survivor.node;
        outcome.end = survivor.end;
        outcome.may_lose = diagnosis.may_lose;
        outcome.open_transaction = survivor.open_transaction;
        if (survivor.end < one.end_least) {
            return unavailable("The remaining replicas end at offset " +
                               std::to_string(survivor.end.value) + " now, not at " +
                               std::to_string(one.end_least.value) + ". Try again.");
        }
        const raft::RecoveryId id(static_cast<std::int64_t>(home_.ports.entropy.next() >> 1 | 1));
        // An unreachable replica may have derived its term from the wall clock
        // (`GroupOptions::clock_term`), so the new term must exceed that too.
        const LeaderEpoch known =
            std::max(last.term, node::first_epoch(home_.ports.clock.wall_now()));
        auto rescue = raft::plan_recovery(id, survivor, found.reports, known);
        if (!rescue) return unavailable("The partition has run out of leader epochs.");
        return *std::move(rescue);
    }

    node::Core& home_;
    const node::MetadataPtr view_;
    const RecoveryRequest& request_;
    std::vector<Case> cases_;
};

Task<void> await_leaders(node::Core* home, std::vector<metadata::PartitionRecovery> rescues) {
    replicas::Leaders& leaders = home->shared.cluster->leaders();
    port::Clock& clock = home->ports.clock;
    const Instant deadline = clock.now() + kLeadersPatience;
    while (!rescues.empty() && clock.now() < deadline && !home->stopping.is_raised()) {
        const metadata::PartitionRecovery& one = rescues.back();
        const replicas::Lead* const lead = leaders.find({one.topic, PartitionId(one.partition)});
        if (lead != nullptr && lead->epoch >= one.rescue.term) {
            rescues.pop_back();
        } else {
            (void)co_await leaders.changed().wait_until(clock, deadline);
        }
    }
}

}  // namespace

Task<RecoveryReply> rescue_partitions(node::Core& core, RecoveryRequest request) {
    return node::on(&core, &core.other(node::kControllerCore),
                    [request = std::move(request)](node::Core& home) mutable {
                        return home.part<UncleanRecoveries>().rescue(std::move(request));
                    });
}

void fence_old_leaders(node::Core& home, const node::MetadataSnapshot* old,
                       const node::MetadataSnapshot& view) {
    replicas::Leaders& leaders = home.shared.cluster->leaders();
    for (const auto& [id, topic] : view.topics()) {
        const node::TopicView* const before = old == nullptr ? nullptr : old->find(id);
        if (before != nullptr && before->topic == topic->topic) continue;
        for (std::int32_t number = 0; number < topic->partition_count(); ++number) {
            const raft::UncleanRecovery& rescue = topic->partition(number).rescue;
            if (rescue.id == raft::RecoveryId{}) continue;
            const raft::GroupId group{id, PartitionId(number)};
            const replicas::Lead* const lead = leaders.find(group);
            if (lead != nullptr && lead->epoch >= rescue.term) continue;
            // The leader table ignores announcements below its latest epoch. So, to fence old
            // leaders, record locally that this node led and resigned in the epoch just before the
            // recovery.
            leaders.lead(group, {.epoch = LeaderEpoch(rescue.term.value - 1),
                                 .leader = home.config.node_id,
                                 .in_sync = {}});
            leaders.leave(group);
        }
    }
}

Task<RecoveryReply> UncleanRecoveries::rescue(RecoveryRequest request) {
    DLOG_ASSERT(core_.id() == node::kControllerCore, core_.id());
    const port::Gate::Hold hold = core_.work.enter();
    Controller& controller = *core_.shared.controller;
    if (controller.leader() != core_.config.node_id || core_.stopping.is_raised()) {
        co_return std::unexpected(
            Rejection{ErrorCode::kNotController, "The cluster has no controller."});
    }
    Attempt attempt(core_, request);
    const metadata::RescuePartitions wanted = co_await attempt.plan();
    if (!request.is_dry_run && !wanted.partitions.empty()) {
        std::vector<Rejection> replies = co_await controller.change(wanted);
        std::vector<metadata::PartitionRecovery> made;
        for (std::size_t i = 0; i < replies.size(); ++i) {
            RecoveryOutcome& outcome = attempt.outcomes[attempt.planned[i]];
            outcome.rejection = std::move(replies[i]);
            if (outcome.rejection.code != ErrorCode::kNone) continue;
            ++elections_;
            made.push_back(wanted.partitions[i]);
            core_.ports.log.warn("unclean leader election: a partition continues without a quorum",
                                 {{"topic", outcome.topic},
                                  {"partition", outcome.partition},
                                  {"leader", outcome.survivor},
                                  {"epoch", made.back().rescue.term},
                                  {"end_offset", outcome.end},
                                  {"may_lose_records", outcome.may_lose},
                                  {"silent_nodes", joined(outcome.silent)}});
        }
        co_await await_leaders(&core_, std::move(made));
    }
    if (!request.partitions) {
        std::erase_if(attempt.outcomes, [](const RecoveryOutcome& outcome) {
            return outcome.rejection.code == ErrorCode::kElectionNotNeeded;
        });
    }
    co_return std::move(attempt.outcomes);
}

void UncleanRecoveries::note_rival(const node::ControllerRecovery& rival) {
    if (rivals_.size() >= kRivalsMax || !rivals_.insert(rival.id).second) return;
    core_.ports.log.error(
        "split brain: two nodes were recovered separately; run dlog cluster recover --data-dir "
        "again on the one whose records you want to keep, and the other nodes will join it",
        {{"survivor", core_.shared.dir.meta.rescue.survivor}, {"other_survivor", rival.survivor}});
}

Task<void> UncleanRecoveries::elect_unclean() {
    const Instant now = core_.ports.clock.now();
    const auto before = std::exchange(stuck_since_, {});
    std::vector<RecoveryRequest::Partition> due;
    for (const auto& [id, topic] : core_.view->topics()) {
        if (!allows_unclean_election(*topic)) continue;
        for (std::int32_t number = 0; number < topic->partition_count(); ++number) {
            if (seems_to_commit(core_.shared.cluster->leaders(), *topic, number)) continue;
            const raft::GroupId group{id, PartitionId(number)};
            const auto known = before.find(group);
            const Instant since = known == before.end() ? now : known->second;
            // If this attempt fails, the next one waits for kUncleanAfter again.
            if (now < since + kUncleanAfter) {
                stuck_since_.emplace(group, since);
            } else {
                due.push_back({.topic = topic->topic->name, .number = number});
            }
        }
    }
    if (!due.empty()) (void)co_await rescue({.partitions = std::move(due)});
}

Task<void> UncleanRecoveries::restore_replicas() {
    replicas::Cluster& cluster = *core_.shared.cluster;
    metadata::RestoreReplicas request;
    for (const auto& [id, topic] : core_.view->topics()) {
        for (std::int32_t number = 0; number < topic->partition_count(); ++number) {
            const metadata::PartitionState& partition = topic->partition(number);
            if (!partition.awaits_replicas()) continue;
            const replicas::Lead* const lead = cluster.leaders().find({id, PartitionId(number)});
            if (lead == nullptr || lead->epoch < partition.rescue.term) continue;
            request.partitions.emplace_back(id, number);
        }
    }
    if (request.partitions.empty()) co_return;
    request.up.insert(core_.config.node_id);
    for (const auto& [node, state] : core_.view->state().nodes()) {
        const raft::PeerState& peer = cluster.at(core_.id()).links().peers().of(node);
        if (peer.is_supported && peer.phase == raft::NodePhase::kServing) request.up.insert(node);
    }
    (void)co_await core_.shared.controller->change(std::move(request));
}

Task<void> UncleanRecoveries::watch(UncleanRecoveries* self) {
    node::Core& home = self->core_;
    const port::Gate::Hold hold = home.work.enter();
    // The version of the last metadata snapshot in which no recovered partition was waiting for its
    // replicas to be restored. It lets an idle cluster skip the scan.
    std::uint64_t settled_view = 0;
    while (co_await home.stopping.pause_for(home.ports.clock, kRescueInterval)) {
        if (home.shared.controller->leader() != home.config.node_id) {
            self->stuck_since_.clear();
            continue;
        }
        co_await self->elect_unclean();
        if (home.view->version() == settled_view) continue;
        const bool is_any_waiting = std::ranges::any_of(home.view->topics(), [](const auto& one) {
            return std::ranges::any_of(one.second->topic->partitions,
                                       &metadata::PartitionState::awaits_replicas);
        });
        if (is_any_waiting) {
            co_await self->restore_replicas();
        } else {
            settled_view = home.view->version();
        }
    }
}

Task<std::expected<void, std::string>> UncleanRecoveries::start() {
    if (core_.shared.cluster != nullptr && core_.id() == node::kControllerCore) {
        core_.ports.spawn.spawn(watch(this));
    }
    co_return {};
}

std::vector<node::Call> UncleanRecoveries::calls() {
    return {{replicas::kSurveyCall, answer_survey_call}};
}

void UncleanRecoveries::measure(node::MetricSums& sums) const {
    replicas::RecoveryLosses losses;
    if (core_.shared.cluster != nullptr) {
        losses = core_.shared.cluster->at(core_.id()).replicas().losses();
    }
    sums.counter("dlog_unclean_leader_elections_total",
                 "Unclean leader elections performed by this node as the controller.", elections_);
    sums.counter("dlog_rescue_lost_records_total",
                 "Records that local replicas discarded after an unclean recovery. Some may not "
                 "have been acknowledged.",
                 losses.records);
    sums.counter("dlog_rescue_lost_replicas_total",
                 "Local replicas that discarded records after an unclean recovery.",
                 losses.replicas);
    sums.gauge("dlog_rescue_rival_clusters",
               "Split-brain parts of this cluster, caused by separate unclean recoveries, that "
               "this node has seen since startup.",
               rivals_.size());
}

}  // namespace dlog::control
