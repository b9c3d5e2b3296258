#include "snapshots/splits/sealer.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "control/controller.h"
#include "metadata/settings/range_partitioning.h"
#include "node/metric_sums.h"
#include "port/run_all.h"
#include "snapshots/splits/measure.h"

namespace dlog::splits {

using port::Task;

namespace {

constexpr Duration kSealPause = milliseconds(20);
constexpr Duration kSealPauseMax = milliseconds(500);
constexpr Duration kBarrierCheckInterval = seconds(5);

/// The sealer's work on a topic, by increasing urgency.
enum class SealerWork : std::uint8_t { kNone, kCheckBarriers, kUnblock };

SealerWork work_on(const node::TopicView* topic) {
    SealerWork work = SealerWork::kNone;
    if (topic == nullptr || topic->ranges == nullptr || topic->config.is_copy || topic->is_hidden())
        return work;
    for (std::int32_t i = 0; i < topic->ranges->size(); ++i) {
        const HashRange& range = topic->ranges->at(i);
        if (range.is_open() || range.barrier == Offset(0)) continue;
        if (range.barrier == kNoBarrier) return SealerWork::kUnblock;
        work = SealerWork::kCheckBarriers;
    }
    return work;
}

/// Adds the partition's barrier to `request` if it differs from `known`.
Task<void> add_barrier(node::Core* core, std::int32_t partition, Offset known,
                       metadata::SetBarriers* request) {
    const auto barrier =
        co_await measure_barrier(core, {request->topic, PartitionId(partition)}, known);
    if (barrier && *barrier != known) request->barriers.emplace_back(partition, *barrier);
}

}  // namespace

void Sealer::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (core_.id() != node::kControllerCore || core_.stopping.is_raised()) return;
    if (!core_.view->has_hash_ranges() && watched_.empty()) return seen_.reset();
    const node::MetadataPtr previous = std::exchange(seen_, core_.view);
    seen_->visit_changes(previous.get(), [this](const auto* /*before*/, const auto* after) {
        if (work_on(after) != SealerWork::kNone && watched_.insert(after->topic->id).second)
            core_.ports.spawn.spawn(watch(after->topic->id));
    });
    changed_.notify_all();
}

std::vector<node::Call> Sealer::calls() {
    return {{replicas::kMeasureCall, serve_measure_call}};
}

void Sealer::measure(node::MetricSums& sums) const {
    const auto changing = std::ranges::count_if(watched_, [this](TopicId id) {
        return work_on(core_.view->find(id)) == SealerWork::kUnblock;
    });
    sums.gauge("dlog_range_changes_in_progress",
               "Topics with a split or merge in progress, or a barrier that is not known yet.",
               static_cast<std::uint64_t>(changing));
    sums.counter("dlog_range_changes_total",
                 "Splits and merges that this node completed as the controller.", completed_);
}

Task<void> Sealer::watch(TopicId id) {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    Duration pause = kSealPause;
    // The first pause also lets the node finish installing the metadata that started this task.
    while (co_await core_.stopping.pause_for(clock, pause)) {
        if (work_on(core_.view->find(id)) == SealerWork::kNone) break;
        if (core_.shared.controller->leader() == core_.config.node_id) co_await update(id);
        pause = std::min(pause + kSealPause, kSealPauseMax);
        const Instant next_check = clock.now() + kBarrierCheckInterval;
        while (work_on(core_.view->find(id)) == SealerWork::kCheckBarriers &&
               clock.now() < next_check && !core_.stopping.is_raised()) {
            pause = kSealPause;
            (void)co_await changed_.wait_until(clock, next_check);
        }
    }
    watched_.erase(id);
}

Task<void> Sealer::update(TopicId id) {
    const node::MetadataPtr view = core_.view;
    const node::TopicView& topic = *view->find(id);
    const HashRanges& ranges = *topic.ranges;
    control::Controller& controller = *core_.shared.controller;
    metadata::SetBarriers request{.topic = id, .expected_layout = ranges.text(), .barriers = {}};
    std::vector<Task<void>> calls;
    for (std::int32_t i = 0; i < ranges.size(); ++i) {
        const HashRange& range = ranges.at(i);
        // Producers wait for a change, so it does not wait for the checks of older partitions.
        const bool is_due = ranges.is_changing() ? range.state == HashRange::State::kSealing
                                                 : range.is_sealed() && range.barrier > Offset(0);
        if (is_due) calls.push_back(add_barrier(&core_, i, range.barrier, &request));
    }
    const std::size_t due = calls.size();
    co_await port::run_all(&core_.ports.spawn, std::move(calls));
    if (request.barriers.size() < (ranges.is_changing() ? due : 1)) co_return;
    const metadata::Rejection outcome = co_await controller.change(std::move(request));
    if (outcome.code != protocol::ErrorCode::kNone || !ranges.is_changing()) co_return;
    ++completed_;
    core_.ports.log.info(due == 1 ? "split a partition" : "merged two partitions",
                         {{"topic", topic.topic->name}, {"partitions", ranges.size()}});
}

}  // namespace dlog::splits
