#include "snapshots/splits/measure.h"

#include <algorithm>
#include <vector>

#include "node/cross_core.h"
#include "node/log_start.h"
#include "partition/commit_times.h"
#include "port/net.h"
#include "port/turn.h"
#include "record/batch.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"
#include "snapshots/splits/messages/split_calls.h"

namespace dlog::splits {

using port::Task;

namespace {

constexpr Duration kCommitWait = milliseconds(500);
/// Covers the search through a long aborted transaction. An RPC to a node that is down fails
/// sooner.
constexpr Duration kSearchTimeout = seconds(30);
constexpr Duration kStartTimeout = seconds(1);
constexpr std::size_t kSearchBytes = 1 << 20;

bool has_committed_records(const record::BatchHeader& batch, const partition::ReadResult& read) {
    const auto has_aborted = [&](const storage::AbortedTransaction& one) {
        return one.producer_id == batch.producer_id && one.first_offset <= batch.base_offset &&
               batch.base_offset < one.marker_offset;
    };
    return !batch.is_control() && batch.record_count > 0 &&
           !(batch.is_transactional() && std::ranges::any_of(read.aborted, has_aborted));
}

/// Returns the end of the last committed batch that overlaps [from, to), or 0 if there is none.
Task<std::optional<Offset>> search_window(node::Core* owner, partition::Partition* log, Offset from,
                                          Offset to) {
    Offset found{0};
    while (from < to) {
        co_await port::yield_if_due(owner->ports);
        const auto read = co_await log->read({.from = from,
                                              .max_bytes = kSearchBytes,
                                              .at_least_one = true,
                                              .isolation = partition::Isolation::kCommitted});
        if (!read || owner->stopping.is_raised()) co_return std::nullopt;
        const Offset before = from;
        for (const port::OutPart& part : read->parts) {
            const auto bytes = co_await port::load(owner->ports.disk, part);
            if (!bytes) co_return std::nullopt;
            record::BatchSplitter splitter(bytes->view());
            for (auto item = splitter.next(); item && *item; item = splitter.next()) {
                from = (*item)->header.next_offset();
                if (has_committed_records((*item)->header, *read)) found = from;
            }
        }
        if (from <= before) co_return std::nullopt;
    }
    co_return found;
}

/// Searches backwards in growing windows. The last batch is usually the result.
Task<std::optional<Offset>> search_barrier(node::Core* owner, partition::Partition* log) {
    Offset to = log->high_watermark();
    for (std::int64_t width = 1;; width *= 2) {
        const Offset start = node::visible_start(*owner, *log);
        if (to <= start) co_return Offset(0);
        const Offset from = to - std::min(width, to.since(start));
        const auto found = co_await search_window(owner, log, from, to);
        if (found != Offset(0)) co_return found;
        to = from;
    }
}

/// Runs on the partition's core.
Task<std::optional<Offset>> measure_here(node::Core* owner, const MeasureCall* call) {
    const auto log = owner->shard.find(call->topic_id, PartitionId(call->partition));
    const node::TopicView* const topic = owner->view ? owner->view->find(call->topic_id) : nullptr;
    if (log == nullptr || topic == nullptr || !log->leadership().knows_committed)
        co_return std::nullopt;
    const Offset known(call->barrier);
    if (known < Offset(0)) co_return node::visible_start(*owner, *log);
    if (topic->ranges == nullptr || topic->config.is_copy || !topic->ranges->has(call->partition) ||
        topic->ranges->at(call->partition).is_open() ||
        !log->commit_times().open_transactions().empty()) {
        co_return std::nullopt;
    }
    // From here on, `check_write` rejects every new batch.
    const LeaderEpoch epoch = log->leader_epoch();
    if (log->high_watermark() < log->log_end_offset() &&
        !co_await log->committed(log->whole_log(), owner->ports.clock.now() + kCommitWait)) {
        co_return std::nullopt;
    }
    // The lease proves that the next leader is elected later, and so catches up with this layout.
    if (log->leader_epoch() != epoch || !log->leadership().is_here || !log->may_serve_reads())
        co_return std::nullopt;
    if (node::visible_start(*owner, *log) < known && known <= log->high_watermark())
        co_return known;
    co_return co_await search_barrier(owner, log.get());
}

Task<std::optional<Offset>> measure_on_node(node::Core* home, MeasureCall call) {
    if (home->stopping.is_raised() || call.partition < 0) co_return std::nullopt;
    const port::Gate::Hold hold = home->work.enter();
    const CoreId owner = replicas::owner_of(call.topic_id, PartitionId(call.partition),
                                            home->ports.spawn.core_count());
    const auto offset = co_await node::on(home, &home->other(owner), [&call](node::Core& there) {
        return measure_here(&there, &call);
    });
    // The partition may have resumed this coroutine, and has other waiters.
    co_await port::yield(home->ports.spawn);
    co_return offset;
}

Task<std::optional<Offset>> measure_at_leader(node::Core* home, coordinators::LogPlace place,
                                              Offset barrier, Duration timeout) {
    if (home->stopping.is_raised()) co_return std::nullopt;
    const port::Gate::Hold hold = home->work.enter();
    const MeasureCall call{
        .topic_id = place.topic, .partition = place.partition.value, .barrier = barrier.value};
    const auto leaders = co_await coordinators::find_leaders(home, std::vector(1, place));
    if (!leaders.front()) co_return std::nullopt;
    if (leaders.front() == home->config.node_id) co_return co_await measure_on_node(home, call);
    const auto body = co_await home->shared.cluster->at(home->id())
                          .links()
                          .call(*leaders.front(), replicas::kMeasureCall,
                                replicas::encode_body(call), home->ports.clock.now() + timeout);
    const auto reply = body ? replicas::decode_body<MeasureReply>(body->view()) : std::nullopt;
    if (!reply || reply->offset < 0) co_return std::nullopt;
    co_return Offset(reply->offset);
}

}  // namespace

Task<std::optional<Offset>> measure_barrier(node::Core* home, coordinators::LogPlace place,
                                            Offset known) {
    return measure_at_leader(home, place, known, kSearchTimeout);
}

Task<std::optional<Offset>> measure_start(node::Core* home, coordinators::LogPlace place) {
    return measure_at_leader(home, place, kNoOffset, kStartTimeout);
}

Task<std::optional<Buffer>> serve_measure_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<MeasureCall>(request.view());
    if (!call) co_return std::nullopt;
    const auto offset = co_await measure_on_node(&core, *call);
    if (!offset) co_return std::nullopt;
    co_return replicas::encode_body(MeasureReply{.offset = offset->value});
}

}  // namespace dlog::splits
