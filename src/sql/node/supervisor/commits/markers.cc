#include "supervisor/commits/markers.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "client/ranges.h"
#include "node/cross_core.h"
#include "port/spawn.h"

namespace dlog::supervisor {

namespace {

/// A local partition is watched for this long, before its leader and the deadline are checked.
constexpr Duration kMarkerWatch = milliseconds(50);
constexpr Duration kMarkerRequestTimeout = seconds(1);

using Unmarked = std::vector<WrittenSpans::value_type*>;

/// Returns the offset of the producer's last marker, or kNoOffset.
Offset last_marker(const partition::Partition& log, ProducerId producer, const WrittenSpan& span) {
    // Usually nothing but the marker has followed the records.
    if (log.log_end_offset() == span.end + 1) return span.end;
    const std::vector<partition::ProducerStatus> all = log.producers();
    const auto own = std::ranges::find(all, producer, &partition::ProducerStatus::id);
    return own == all.end() ? kNoOffset : own->marker_offset;
}

/// Runs on the partition's core. Returns when the marker is committed, or at `until`.
port::Task<void> watch_marker(node::Core* owner, WrittenSpans::value_type* written,
                              coordination::Producer producer, Instant until) {
    auto& [destination, span] = *written;
    const partition::PartitionPtr log =
        owner->shard.find(destination.topic, PartitionId(destination.partition));
    port::Clock& clock = owner->ports.clock;
    while (log != nullptr && !log->is_closed()) {
        if (log->high_watermark() > span.end &&
            !log->has_open_transaction(producer.id, producer.epoch)) {
            const Offset marker = last_marker(*log, producer.id, span);
            span.has_marker = marker < log->high_watermark();
            if (span.has_marker) {
                if (marker >= span.end && log->epoch_of(marker) == span.epoch) span.marker = marker;
                co_return;
            }
        }
        if (!co_await log->progress().wait_until(clock, until)) co_return;
        // Let the partition finish its notifications, which publish the new range to the engines.
        co_await port::yield(owner->ports.spawn);
    }
}

/// `range` ends at the last stable offset, and lists transactions as of the offset after the span.
void take_marker(const client::RangeResponse& range, coordination::Producer producer,
                 WrittenSpan& span) {
    // The marker bumps the epoch (KIP-890).
    const auto is_own = [&](const auto& progress) {
        return progress.producer_id == producer.id.value &&
               progress.epoch == producer.epoch.value + 1;
    };
    // While the marker is not yet committed, the last stable offset stays at the first record.
    span.has_marker = range.end >= span.end.value ||
                      (range.end != span.first.value && std::ranges::none_of(range.unseen, is_own));
    const bool is_next = range.end > span.end.value && std::ranges::any_of(range.seen, is_own);
    if (is_next && range.epoch == span.epoch.value) span.marker = span.end;
}

port::Task<void> poll_markers(CommitContext* context, NodeId leader, Unmarked unmarked,
                              coordination::Producer producer) {
    const auto connection = co_await context->connect(leader);
    if (!connection) co_return;
    protocol::ListRangesRequest request;
    request.producers = {producer.id.value};
    for (const auto* const one : unmarked) {
        auto& topic = request.topics.emplace_back();
        // A DDL commit has renamed its new tables by now.
        const node::TopicView* const present = context->core().view->find(one->first.topic);
        topic.name = present == nullptr ? one->second.topic_name : present->topic->name;
        topic.partitions.push_back(
            {.partition_index = one->first.partition, .end = one->second.end.value + 1});
    }
    const Instant deadline = context->now() + kMarkerRequestTimeout;
    const auto response = co_await (*connection)->call(std::move(request), {.deadline = deadline});
    if (!response || response->message.topics.size() != unmarked.size()) co_return;
    for (std::size_t i = 0; i < unmarked.size(); ++i) {
        auto& [destination, span] = *unmarked[i];
        for (const client::RangeResponse& range : response->message.topics[i].partitions) {
            if (range.error_code != protocol::ErrorCode::kNone) continue;
            if (range.topic_id == destination.topic) take_marker(range, producer, span);
        }
    }
}

/// Gets a report from each leader. Local partitions come first: by the time that they have their
/// markers, the others usually do too.
port::Task<void> look_for_markers(CommitContext* context, Unmarked unmarked,
                                  coordination::Producer producer, Instant until) {
    node::Core& core = context->core();
    std::map<NodeId, Unmarked> remote;
    for (auto* const one : unmarked) {
        const lockmanager::Leader leader = co_await context->leader_of(one->first);
        const node::TopicView* const topic = core.view->find(one->first.topic);
        if (!leader.node || topic == nullptr) continue;
        if (leader.node != core.config.node_id) {
            remote[*leader.node].push_back(one);
            continue;
        }
        node::Core& owner = core.other(topic->owner(one->first.partition));
        co_await node::on(&core, &owner, [&](node::Core& there) {
            return watch_marker(&there, one, producer, until);
        });
    }
    for (auto& leader : remote) {
        co_await poll_markers(context, leader.first, std::move(leader.second), producer);
    }
}

}  // namespace

port::Task<bool> await_markers(CommitContext* context, WrittenSpans* written,
                               coordination::Producer producer, Instant deadline) {
    Unmarked unmarked;
    for (auto& one : *written) unmarked.push_back(&one);
    for (Backoff backoff;;) {
        const Instant until = std::min(deadline, context->now() + kMarkerWatch);
        co_await look_for_markers(context, unmarked, producer, until);
        std::erase_if(unmarked, [context](const auto* one) {
            // No reader needs the marker of a topic that is gone.
            return one->second.has_marker ||
                   context->core().view->find(one->first.topic) == nullptr;
        });
        if (unmarked.empty()) co_return true;
        if (context->now() >= deadline || !co_await context->pause(&backoff, true)) co_return false;
    }
}

}  // namespace dlog::supervisor
