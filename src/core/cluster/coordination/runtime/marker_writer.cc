#include "coordination/runtime/marker_writer.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "base/system_topics.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/transactions.h"
#include "coordination/transaction/input.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/errors.h"
#include "partition/hybrid_clock.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/time_slice.h"
#include "replicas/partition_owner.h"

namespace dlog::coordinators {

using port::Task;
using protocol::ErrorCode;

namespace {

struct Written {
    const PlacedMarker* marker = nullptr;
    ErrorCode* error = nullptr;
};

/// Detects a duplicate marker. Every commit or abort bumps the epoch (KIP-890), so data with the
/// marker's own epoch belongs to a later transaction.
bool is_late(const partition::Partition& log, const PlacedMarker& one) {
    return one.version >= coordination::transaction::kEpochBumpVersion &&
           log.has_open_transaction(one.marker.producer_id, one.marker.producer_epoch);
}

/// The group coordinator writes this marker, and applies or drops the transaction's offsets.
Task<ErrorCode> end_offsets(node::Core* owner, const PlacedMarker* one) {
    const GroupResult answer = co_await owner->part<Groups>().ask(
        one->partition,
        coordination::EndTransaction{.end = {.producer = {.id = one->marker.producer_id,
                                                          .epoch = one->marker.producer_epoch},
                                             .coordinator_epoch = one->marker.coordinator_epoch,
                                             .is_commit = one->marker.is_commit,
                                             .commit_time = one->marker.commit_time}});
    // Kafka's transaction coordinator does not expect group coordinator errors.
    co_return answer ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower;
}

/// Runs on the partition's core.
Task<ErrorCode> write_marker(node::Core* owner, const PlacedMarker* one, Instant deadline) {
    if (one->marker.producer_id.value < 0 || one->marker.producer_epoch.value < 0)
        co_return ErrorCode::kInvalidRequest;
    const node::TopicView* const topic = owner->view->find(one->topic);
    const auto log = owner->shard.find(one->topic, one->partition);
    if (topic == nullptr || log == nullptr) co_return owner->missing_error(one->topic);
    if (!log->leadership().accepts_appends) co_return ErrorCode::kNotLeaderOrFollower;
    if (is_late(*log, *one)) co_return ErrorCode::kNone;
    // Waiting for the replicas would delay all further markers that the coordinator has for this
    // node. A quorum never exceeds the replica count, even if the setting does.
    const std::size_t live = log->live_replicas();
    if (std::cmp_less(live, topic->config.min_insync_replicas) &&
        topic->has(one->partition.value) &&
        live < topic->partition(one->partition.value).replicas.size())
        co_return ErrorCode::kNotEnoughReplicas;
    owner->part<Transactions>().joins().ended(
        {.topic = one->topic, .partition = one->partition, .producer = one->marker.producer_id},
        one->marker.producer_epoch);
    if (topic->topic->name == kOffsetsTopicName) co_return co_await end_offsets(owner, one);
    const Timestamp now = owner->shard.wall_now();
    const record::EndMarker& marker = one->marker;
    const auto admitted =
        log->append(record::build_end_marker(marker, now), now, nullptr, marker.commit_time);
    if (!admitted) co_return node::error_code_of(admitted.error());
    const auto committed = co_await log->marker_synced(*admitted, deadline);
    co_return committed ? ErrorCode::kNone : node::error_code_of(committed.error());
}

Task<void> write_one(node::Core* owner, Written one, Instant deadline, port::Gate* writes) {
    const port::Gate::Hold hold = writes->enter();
    *one.error = co_await write_marker(owner, one.marker, deadline);
}

/// Writes all markers for one core.
Task<void> write_all(node::Core* owner, const std::vector<Written>* markers, Instant deadline) {
    port::Gate writes;
    port::TimeSlice slice;
    for (const Written& one : *markers) {
        co_await slice.yield_if_due(owner->ports);
        owner->ports.spawn.spawn(write_one(owner, one, deadline, &writes));
    }
    while (writes.held() > 0) co_await writes.left().wait();
}

Task<void> write_on(node::Core* home, node::Core* owner, const std::vector<Written>* markers,
                    Instant deadline, port::Gate* cores) {
    const port::Gate::Hold hold = cores->enter();
    co_await node::on(home, owner, [markers, deadline](node::Core& there) {
        return write_all(&there, markers, deadline);
    });
}

}  // namespace

Task<std::vector<ErrorCode>> write_markers(node::Core* home, std::vector<PlacedMarker> markers,
                                           Instant deadline) {
    std::vector<ErrorCode> errors(markers.size(), ErrorCode::kUnknownServerError);
    std::map<CoreId, std::vector<Written>> by_core;
    for (std::size_t i = 0; i < markers.size(); ++i) {
        const CoreId owner = replicas::owner_of(markers[i].topic, markers[i].partition,
                                                home->ports.spawn.core_count());
        by_core[owner].push_back({.marker = &markers[i], .error = &errors[i]});
    }
    port::Gate cores;
    for (const auto& [owner, share] : by_core) {
        home->ports.spawn.spawn(write_on(home, &home->other(owner), &share, deadline, &cores));
    }
    while (cores.held() > 0) co_await cores.left().wait();
    co_return errors;
}

}  // namespace dlog::coordinators
