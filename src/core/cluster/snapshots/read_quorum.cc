#include "snapshots/read_quorum.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "metadata/settings/quorums.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/run_all.h"
#include "snapshots/messages/snapshot_calls.h"
#include "snapshots/node_call.h"
#include "snapshots/snapshots.h"

namespace dlog::snapshots {

using consensus::raft::LogPosition;
using port::Task;
using protocol::ErrorCode;

namespace {

constexpr Duration kConfirmTimeout = milliseconds(500);
/// A follower can commit a new epoch without any change that its partition would signal.
constexpr Duration kConfirmPollInterval = milliseconds(20);
constexpr LogPosition kEndOfAllLogs{LeaderEpoch(INT32_MAX), Offset(INT64_MAX)};

replicas::ReplicaPtr find_replica(node::Core& owner, TopicId topic, PartitionId partition) {
    return owner.shared.cluster->at(owner.id()).replicas().find({topic, partition});
}

/// A replica that is being rebuilt may lack writes that it has acknowledged, so it reports nothing.
std::optional<ReplicaEnd> end_of_replica(NodeId self, const consensus::raft::Group& group) {
    if (group.is_refilling()) return std::nullopt;
    const bool leads = group.knows_commits();
    return ReplicaEnd{self, leads ? group.commit() : group.history().end(), leads};
}

struct OpenRead {
    QuorumRead* read = nullptr;
    replicas::ReplicaPtr replica;
    consensus::Configuration configuration;
    ReadQuorum quorum;
    std::vector<ReplicaEnd> ends = {};
    std::size_t calls_in_flight = 0;
    /// The confirmed offset, which the high watermark must reach.
    std::optional<Offset> target = {};

    [[nodiscard]] bool has_enough_ends() const {
        return is_confirmed(configuration, quorum, ends, kEndOfAllLogs);
    }
    /// Returns nullopt while the read has to wait.
    [[nodiscard]] std::optional<ErrorCode> outcome() {
        const partition::Partition& log = *replica->partition();
        if (log.is_closed()) return ErrorCode::kNotLeaderOrFollower;
        const LogPosition commit = replica->group().commit();
        if (!target && is_confirmed(configuration, quorum, ends, commit)) target = commit.end;
        if (target && log.high_watermark() >= *target) return ErrorCode::kNone;
        if (calls_in_flight == 0 && !has_enough_ends()) return ErrorCode::kReplicaNotAvailable;
        return std::nullopt;
    }
};

/// The reads of one request on one core. Its RPCs share it, because they may outlast the request.
struct ConfirmRound final : port::Notifier::Listener, std::enable_shared_from_this<ConfirmRound> {
    std::vector<OpenRead> reads;
    port::Notifier changed;

    void notified() override {
        // The waiter may release the last other reference.
        const auto self = shared_from_this();
        changed.notify_all();
    }
};

Task<void> collect_ends(node::Core* owner, std::shared_ptr<ConfirmRound> round, NodeId node,
                        std::vector<std::size_t> indexes, Instant deadline) {
    const port::Gate::Hold hold = owner->work.enter();
    EndsCall call;
    for (const std::size_t index : indexes) {
        const replicas::Replica& replica = *round->reads[index].replica;
        const partition::PartitionKey& key = replica.partition()->key();
        call.partitions.push_back({.topic_id = key.topic_id,
                                   .partition = key.partition.value,
                                   .recovery_id = replica.group().rescue().value});
    }
    const auto reply = co_await call_node<EndsReply>(owner, node, replicas::kReadQuorumCall,
                                                     std::move(call), deadline - kResponseTimeout);
    for (std::size_t i = 0; i < indexes.size(); ++i) {
        OpenRead& read = round->reads[indexes[i]];
        --read.calls_in_flight;
        if (!reply || reply->ends.size() != indexes.size() || reply->ends[i].end < 0) continue;
        const auto& end = reply->ends[i];
        read.ends.push_back({node, {LeaderEpoch(end.term), Offset(end.end)}, end.is_leader});
    }
    round->changed.notify_all();
}

/// Returns nullopt if the outcome is known without any confirmation.
std::optional<OpenRead> open_read(node::Core& owner, QuorumRead& read) {
    const node::TopicView* const topic = owner.view->find(read.topic);
    if (topic == nullptr || !topic->config.read_quorum || !topic->has(read.partition.value)) {
        return std::nullopt;
    }
    replicas::ReplicaPtr replica = find_replica(owner, read.topic, read.partition);
    if (replica == nullptr) {
        *read.error = ErrorCode::kNotLeaderOrFollower;
        return std::nullopt;
    }
    // After an unclean recovery, the lost replicas still count, or the quorum would shrink.
    const metadata::PartitionState& state = topic->partition(read.partition.value);
    const std::size_t voters = std::min(state.wanted().size(), state.replicas.size());
    const std::size_t count = std::max(voters, state.full_replicas.size());
    const consensus::raft::Group& group = replica->group();
    OpenRead open{.read = &read,
                  .replica = std::move(replica),
                  .configuration = group.history().configuration(),
                  .quorum = {metadata::read_quorum_of(topic->config, count),
                             metadata::do_quorums_intersect(topic->config, count)}};
    if (const auto own = end_of_replica(owner.config.node_id, group)) open.ends.push_back(*own);
    return open;
}

void request_ends(node::Core* owner, const std::shared_ptr<ConfirmRound>& round, Instant deadline) {
    std::map<NodeId, std::vector<std::size_t>> by_node;
    for (std::size_t i = 0; i < round->reads.size(); ++i) {
        OpenRead& read = round->reads[i];
        if (read.has_enough_ends()) continue;
        for (const NodeId node : read.configuration.nodes()) {
            if (node == owner->config.node_id) continue;
            by_node[node].push_back(i);
            ++read.calls_in_flight;
        }
    }
    for (auto& [node, indexes] : by_node) {
        owner->ports.spawn.spawn(collect_ends(owner, round, node, std::move(indexes), deadline));
    }
}

Task<void> confirm_on_core(node::Core* owner, std::vector<QuorumRead*> reads) {
    port::Clock& clock = owner->ports.clock;
    const Instant deadline = clock.now() + kConfirmTimeout;
    const auto round = std::make_shared<ConfirmRound>();
    for (QuorumRead* const read : reads) {
        if (auto open = open_read(*owner, *read)) round->reads.push_back(*std::move(open));
    }
    request_ends(owner, round, deadline);
    Snapshots::Counters& counters = owner->part<Snapshots>().counters();
    for (OpenRead& open : round->reads) {
        std::optional<ErrorCode> outcome = open.outcome();
        while (!outcome && clock.now() < deadline) {
            open.replica->partition()->progress().add(*round);
            (void)co_await round->changed.wait_until(
                clock, std::min(deadline, clock.now() + kConfirmPollInterval));
            round->stop_listening();
            outcome = open.outcome();
        }
        const bool is_served = outcome == ErrorCode::kNone;
        if (!is_served) *open.read->error = outcome.value_or(ErrorCode::kReplicaNotAvailable);
        ++(is_served ? counters.confirmed_reads : counters.unconfirmed_reads);
    }
}

}  // namespace

bool is_confirmed(const consensus::Configuration& configuration, ReadQuorum quorum,
                  std::span<const ReplicaEnd> ends, LogPosition commit) {
    DLOG_ASSERT(quorum.replicas >= 1);
    const auto is_covered = [&](const ReplicaEnd& end) {
        // A new epoch takes no offset, so it does not matter whether that is committed.
        return end.position <= commit || end.position.end <= commit.end ||
               std::ranges::any_of(ends, [&](const ReplicaEnd& other) {
                   return other.is_leader && end.position.term <= other.position.term &&
                          other.position <= commit;
               });
    };
    const auto has_quorum = [&](const consensus::Voters& voters) {
        const auto count = std::ranges::count_if(ends, [&](const ReplicaEnd& end) {
            return voters.find(end.node) != nullptr && is_covered(end);
        });
        const std::size_t intersecting = quorum.intersects_writes ? voters.election_quorum() : 0;
        return std::cmp_greater_equal(count, std::max(quorum.replicas, intersecting));
    };
    return has_quorum(configuration.voters) &&
           (!configuration.is_joint() || has_quorum(configuration.outgoing));
}

Task<void> confirm_reads(node::Core* home, std::span<QuorumRead> reads) {
    if (home->shared.cluster == nullptr) co_return;
    std::map<CoreId, std::vector<QuorumRead*>> by_core;
    for (QuorumRead& read : reads) {
        by_core[replicas::owner_of(read.topic, read.partition, home->ports.spawn.core_count())]
            .push_back(&read);
    }
    std::vector<Task<void>> cores;
    for (auto& share : by_core) {
        cores.push_back(node::on(home, &home->other(share.first), [&share](node::Core& owner) {
            return confirm_on_core(&owner, std::move(share.second));
        }));
    }
    co_await port::run_all(&home->ports.spawn, std::move(cores));
}

Task<std::optional<Buffer>> serve_ends_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<EndsCall>(request.view());
    if (!call) co_return std::nullopt;
    std::map<CoreId, std::vector<std::size_t>> by_core;
    for (std::size_t i = 0; i < call->partitions.size(); ++i) {
        const auto& one = call->partitions[i];
        if (one.partition < 0) co_return std::nullopt;
        by_core[replicas::owner_of(one.topic_id, PartitionId(one.partition),
                                   core.ports.spawn.core_count())]
            .push_back(i);
    }
    EndsReply reply;
    reply.ends.resize(call->partitions.size());
    for (const auto& share : by_core) {
        co_await node::on(&core, &core.other(share.first), [&](node::Core& owner) {
            for (const std::size_t i : share.second) {
                const auto& one = call->partitions[i];
                const auto replica = find_replica(owner, one.topic_id, PartitionId(one.partition));
                // Positions from different sides of an unclean recovery are not comparable.
                if (!replica || replica->group().rescue().value != one.recovery_id) continue;
                const auto end = end_of_replica(owner.config.node_id, replica->group());
                if (!end) continue;
                reply.ends[i] = {.term = end->position.term.value,
                                 .end = end->position.end.value,
                                 .is_leader = end->is_leader};
            }
        });
    }
    co_return replicas::encode_body(std::move(reply));
}

}  // namespace dlog::snapshots
