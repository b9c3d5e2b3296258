#include "coordination/runtime/groups.h"

#include <optional>
#include <utility>

#include "base/system_topics.h"
#include "coordination/runtime/group_metrics.h"
#include "coordination/runtime/join_transaction.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/share_progress_calls.h"
#include "coordination/runtime/state_topic.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"

namespace dlog::coordinators {

using protocol::ErrorCode;

namespace {

/// The location of a group's coordinator.
struct Coordinator {
    node::Core& owner;
    PartitionId partition;
};

std::optional<Coordinator> coordinator_of(const node::Core& home, std::string_view group_id) {
    const node::TopicView* topic = home.view->find(kOffsetsTopicName);
    if (topic == nullptr) return std::nullopt;
    const std::int32_t partition = partition_of(group_id, topic->partition_count());
    return Coordinator{home.other(topic->owner(partition)), PartitionId(partition)};
}

}  // namespace

std::vector<node::Call> Groups::calls() {
    return {{replicas::kShareProgressCall, serve_share_progress_call}};
}

void Groups::measure(node::MetricSums& sums) const {
    coordination::GroupCounts sum;
    for (const auto& [partition, shard] : shards_.all()) {
        const coordination::GroupCounts counts = shard->counts();
        sum.groups += counts.groups;
        sum.members += counts.members;
        sum.offsets += counts.offsets;
        sum.rebalances += counts.rebalances;
    }
    sums.gauge("dlog_groups", "Consumer groups that this node coordinates.", sum.groups);
    sums.gauge("dlog_group_members", "Members of the consumer groups that this node coordinates.",
               sum.members);
    sums.gauge("dlog_group_offsets", "Offsets that groups have committed.", sum.offsets);
    sums.counter("dlog_group_rebalances_total", "Rebalances that groups have completed.",
                 sum.rebalances);
    measure_unreadable(sums, shards_.unreadable_records());
}

std::vector<coordination::GroupOverview> Groups::outlines() const {
    std::vector<coordination::GroupOverview> all;
    for (const auto& [partition, shard] : shards_.all()) {
        const GroupMachine* const machine = shard->serving();
        if (machine == nullptr) continue;
        const std::vector<coordination::GroupOverview> some = machine->outlines();
        all.insert(all.end(), some.begin(), some.end());
    }
    return all;
}

port::Task<GroupResult> call_group(node::Core& home, std::string_view group_id,
                                   coordination::Input input) {
    const std::optional<Coordinator> there = coordinator_of(home, group_id);
    if (!there) co_return std::unexpected(ErrorCode::kNotCoordinator);
    co_return co_await node::on(&home, &there->owner, [&](node::Core& owner) {
        return owner.part<Groups>().ask(there->partition, std::move(input));
    });
}

namespace {

/// Maps a transaction verification error to a group error. Transient errors become one that clients
/// retry, because the transaction's coordinator may differ from the group's.
ErrorCode as_group_error(ErrorCode joined) {
    switch (joined) {
        case ErrorCode::kProducerFenced:
            return ErrorCode::kInvalidProducerEpoch;
        case ErrorCode::kConcurrentTransactions:
        case ErrorCode::kNetworkException:
        case ErrorCode::kCoordinatorNotAvailable:
        case ErrorCode::kNotCoordinator:
            return ErrorCode::kCoordinatorLoadInProgress;
        default:
            return joined;
    }
}

/// Runs on the group's core.
port::Task<GroupResult> join_and_commit(node::Core* owner, PartitionId partition,
                                        TransactionalCommit commit) {
    const node::TopicView* const topic = owner->view->find(kOffsetsTopicName);
    const auto log = topic == nullptr ? nullptr : owner->shard.find(topic->topic->id, partition);
    if (log == nullptr) co_return std::unexpected(ErrorCode::kNotCoordinator);
    if (!log->has_open_transaction(commit.producer.id, commit.producer.epoch)) {
        const ErrorCode joined = co_await join_transaction(
            owner, {.transactional_id = std::move(commit.transactional_id),
                    .producer = commit.producer,
                    .topic = {std::string(kOffsetsTopicName), topic->topic->id},
                    .partition = partition,
                    .may_add = commit.may_add});
        if (joined != ErrorCode::kNone) co_return std::unexpected(as_group_error(joined));
    }
    // No other task runs before the group handles the commit, so the transaction is still open
    // then.
    co_return co_await owner->part<Groups>().ask(
        partition, coordination::Commit{.request = *commit.request, .producer = commit.producer});
}

}  // namespace

port::Task<GroupResult> commit_in_transaction(node::Core* home, TransactionalCommit commit) {
    const std::optional<Coordinator> there = coordinator_of(*home, commit.request->group_id);
    if (!there) co_return std::unexpected(ErrorCode::kNotCoordinator);
    co_return co_await node::on(home, &there->owner, [&](node::Core& owner) {
        return join_and_commit(&owner, there->partition, std::move(commit));
    });
}

std::optional<CoreId> core_of_group(const node::Core& home, std::string_view group_id) {
    const std::optional<Coordinator> there = coordinator_of(home, group_id);
    if (!there) return std::nullopt;
    return there->owner.id();
}

port::Task<ErrorCode> ensure_offsets_topic(node::Core& home) {
    return ensure_state_topic(home,
                              {.name = kOffsetsTopicName,
                               .partitions = home.config.offsets_topic_partitions,
                               .replication_factor = home.config.offsets_topic_replication_factor,
                               .segment_bytes = home.config.offsets_topic_segment_bytes,
                               .compression = "producer"});
}

}  // namespace dlog::coordinators
