#include "supervisor/commits/visibility.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/sorted.h"
#include "client/admin/transaction_admin.h"
#include "client/ranges.h"
#include "node/cross_core.h"
#include "port/spawn.h"
#include "supervisor/requests/transaction_names.h"

namespace dlog::supervisor {

namespace {

/// Most transactions end within this time, so they are not worth looking up.
constexpr Duration kShortTransactionWait = milliseconds(8);
/// A large INSERT or COPY keeps its transaction open in a topic without a primary key, so commits
/// to such a topic wait no longer than this for other SQL transactions.
constexpr Duration kUnkeyedWait = milliseconds(100);
constexpr Duration kVisibilityRequestTimeout = seconds(1);

/// A partition whose records are not known to be visible, and its leader's last report.
struct HiddenSpan {
    Destination destination;
    WrittenSpan* span = nullptr;
    /// The writer's transaction has ended, and an earlier one hides its records.
    bool is_behind_others = false;
    /// Other producers with open transactions.
    std::vector<std::int64_t> others = {};
};

void find_marker(const partition::Partition& log, ProducerId producer, WrittenSpan& span) {
    Offset marker = span.end;
    // Usually nothing but the marker has followed the records.
    if (log.high_watermark() != span.end + 1) {
        const std::vector<partition::ProducerStatus> all = log.producers();
        const auto own = std::ranges::find(all, producer, &partition::ProducerStatus::id);
        marker = own == all.end() ? kNoOffset : own->marker_offset;
    }
    if (marker >= span.end && marker < log.high_watermark() && log.epoch_of(marker) == span.epoch) {
        span.marker = marker;
    }
}

/// Runs on the partition's core. Returns when the records are visible, or at `until`.
port::Task<void> watch_partition(node::Core* owner, HiddenSpan* hidden,
                                 coordination::Producer producer, Instant until) {
    const partition::PartitionPtr log =
        owner->shard.find(hidden->destination.topic, PartitionId(hidden->destination.partition));
    if (log == nullptr) co_return;
    WrittenSpan& span = *hidden->span;
    port::Clock& clock = owner->ports.clock;
    while (!log->is_closed() && log->last_stable_offset() < span.end && clock.now() < until) {
        (void)co_await log->progress().wait_until(clock, until);
        // Let the partition finish its notifications, which publish the new range to the engines.
        co_await port::yield(owner->ports.spawn);
    }
    if (log->is_closed()) co_return;
    span.is_visible = log->last_stable_offset() >= span.end;
    if (span.is_visible) {
        if (log->epoch_of(span.first) != span.epoch) span.epoch = kNoEpoch;
        if (producer.id != kNoProducer) find_marker(*log, producer.id, span);
        co_return;
    }
    hidden->is_behind_others = log->last_stable_offset() < span.first &&
                               log->high_watermark() >= span.end &&
                               !log->has_open_transaction(producer.id, producer.epoch);
    if (!hidden->is_behind_others) co_return;
    for (const partition::ProducerStatus& other : log->producers()) {
        if (other.transaction_start == kNoOffset || other.transaction_start >= span.end) continue;
        hidden->others.push_back(other.id.value);
    }
}

/// `range` describes the partition up to the offset after the records.
void take_range(const client::RangeResponse& range, coordination::Producer producer,
                HiddenSpan& hidden) {
    WrittenSpan& span = *hidden.span;
    if (range.error_code != protocol::ErrorCode::kNone) return;
    span.is_visible = range.end >= span.end.value;
    if (span.is_visible) {
        if (range.epoch != span.epoch.value) span.epoch = kNoEpoch;
        // The marker bumps the epoch (KIP-890).
        const bool is_marker_next = std::ranges::any_of(range.seen, [&](const auto& seen) {
            return seen.producer_id == producer.id.value && seen.epoch > producer.epoch.value;
        });
        if (is_marker_next && range.end > span.end.value) span.marker = span.end;
        return;
    }
    hidden.is_behind_others = range.end < span.first.value;
    for (const auto& unseen : range.unseen) {
        const bool is_open = unseen.epoch > 0;
        if (!is_open) continue;
        if (unseen.producer_id == producer.id.value) hidden.is_behind_others = false;
        hidden.others.push_back(unseen.producer_id);
    }
}

port::Task<void> poll_leader(CommitContext* context, NodeId leader, std::vector<HiddenSpan*> hidden,
                             coordination::Producer producer) {
    const auto connection = co_await context->connect(leader);
    if (!connection) co_return;
    protocol::ListRangesRequest request;
    request.producers = {producer.id.value};
    for (const HiddenSpan* const one : hidden) {
        auto& topic = request.topics.emplace_back();
        topic.name = one->span->topic_name;
        topic.partitions.push_back(
            {.partition_index = one->destination.partition, .end = one->span->end.value + 1});
    }
    const Instant deadline = context->now() + kVisibilityRequestTimeout;
    const auto response = co_await (*connection)->call(std::move(request), {.deadline = deadline});
    if (!response || response->message.topics.size() != hidden.size()) co_return;
    for (std::size_t i = 0; i < hidden.size(); ++i) {
        for (const client::RangeResponse& range : response->message.topics[i].partitions) {
            const bool is_same_topic =
                range.topic_id.is_zero() || range.topic_id == hidden[i]->destination.topic;
            if (is_same_topic) take_range(range, producer, *hidden[i]);
        }
    }
}

/// Gets a report from each leader. Local partitions come first: by the time that they have their
/// markers, the others usually do too.
port::Task<void> look_at_partitions(CommitContext* context, std::vector<HiddenSpan>* hidden,
                                    coordination::Producer producer, Instant until) {
    node::Core& core = context->core();
    std::map<NodeId, std::vector<HiddenSpan*>> remote;
    for (HiddenSpan& one : *hidden) {
        const lockmanager::Leader leader = co_await context->leader_of(one.destination);
        one.is_behind_others = false;
        one.others.clear();
        const node::TopicView* const topic = core.view->find(one.destination.topic);
        if (!leader.node || topic == nullptr) continue;
        if (leader.node != core.config.node_id) {
            remote[*leader.node].push_back(&one);
            continue;
        }
        node::Core& owner = core.other(topic->owner(one.destination.partition));
        co_await node::on(&core, &owner, [&](node::Core& there) {
            return watch_partition(&there, &one, producer, until);
        });
    }
    for (auto& leader : remote) {
        co_await poll_leader(context, leader.first, std::move(leader.second), producer);
    }
}

/// Returns whether any of the transactions may stay open indefinitely. SQL transactions do not,
/// because they write to tables only at COMMIT.
port::Task<bool> is_kept_open(CommitContext* context, std::vector<std::int64_t> producers) {
    sort_unique(producers);
    if (producers.empty()) co_return false;
    const std::size_t count = producers.size();
    const auto known = co_await client::list_transactions(
        context->client().cluster(), {.producer_ids = std::move(producers)},
        context->now() + kVisibilityRequestTimeout);
    if (!known) co_return false;
    const auto is_ending = [](const client::TransactionSummary& one) {
        return one.state != "Ongoing" || one.id.starts_with(TransactionNames::kPrefix);
    };
    // A transaction that is unknown to every coordinator stays open.
    co_return static_cast<std::size_t>(std::ranges::count_if(*known, is_ending)) < count;
}

/// Returns whether the caller should continue to wait for the partition.
port::Task<bool> is_awaited(CommitContext* context, const HiddenSpan* hidden, Duration waited) {
    // No reader needs the records of a topic that is gone.
    const bool is_gone = context->core().view->find(hidden->destination.topic) == nullptr;
    if (hidden->span->is_visible || is_gone) co_return false;
    if (!hidden->is_behind_others || waited < kShortTransactionWait) co_return true;
    if (!hidden->span->is_keyed && waited >= kUnkeyedWait) co_return false;
    co_return !co_await is_kept_open(context, hidden->others);
}

}  // namespace

port::Task<bool> await_visible(CommitContext* context, WrittenSpans* written,
                               coordination::Producer producer, Instant deadline) {
    std::vector<HiddenSpan> hidden;
    for (auto& [destination, span] : *written) {
        if (!span.is_visible) hidden.push_back({.destination = destination, .span = &span});
    }
    const Instant began = context->now();
    for (Duration backoff; !hidden.empty();) {
        const Instant until = context->now() + std::max(backoff, kShortTransactionWait);
        co_await look_at_partitions(context, &hidden, producer, until);
        const bool has_waited = context->now() >= until;
        std::vector<HiddenSpan> awaited;
        for (HiddenSpan& one : hidden) {
            if (!co_await is_awaited(context, &one, context->now() - began)) continue;
            awaited.push_back(std::move(one));
        }
        hidden = std::move(awaited);
        if (hidden.empty() || context->now() >= deadline || context->is_over()) break;
        if (has_waited) {
            backoff = CommitContext::longer(backoff);
        } else if (!co_await context->pause(&backoff, true)) {
            break;
        }
    }
    co_return std::ranges::all_of(hidden, &HiddenSpan::is_behind_others);
}

}  // namespace dlog::supervisor
