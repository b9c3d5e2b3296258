#include "console/snapshot_poller.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "console/reporter.h"
#include "control/cluster_side.h"
#include "metadata/backupplan/plan.h"
#include "node/health.h"
#include "node/site_lease.h"
#include "port/clock.h"
#include "replicas/call_body.h"
#include "replicas/cluster.h"

namespace dlog::console {

namespace {

constexpr Duration kPaceMin = seconds(2);
constexpr Duration kHistoryPaceMin = seconds(10);
constexpr Duration kHistoryPaceMax = seconds(600);
/// A snapshot takes about two microseconds per entry (decisions/0030). At these intervals, that is
/// 0.2% of a core while a console is open.
constexpr Duration kPaceOfEntry = milliseconds(1);
constexpr Duration kHistoryPaceOfEntry = milliseconds(6);
/// A node that responds more slowly is shown without its metrics.
constexpr Duration kNodeReportTimeout = seconds(1);

}  // namespace

void SnapshotPoller::start() {
    DLOG_ASSERT(core_.id() == node::kControllerCore && core_.view != nullptr);
    core_.ports.spawn.spawn(keep_history(this));
}

Duration SnapshotPoller::pace() const {
    return std::max(kPaceMin, kPaceOfEntry * static_cast<std::int64_t>(entry_count_));
}

Duration SnapshotPoller::history_pace() const {
    const Duration wanted = kHistoryPaceOfEntry * static_cast<std::int64_t>(entry_count_);
    // Round to a multiple of the minimum, so that the chart resolution rarely changes.
    return std::clamp(kHistoryPaceMin * (wanted.ns / kHistoryPaceMin.ns), kHistoryPaceMin,
                      kHistoryPaceMax);
}

port::Task<void> SnapshotPoller::keep_history(SnapshotPoller* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    // Yield so that the node reports readiness first.
    co_await port::yield(core.ports.spawn);
    while (!core.stopping.is_raised()) {
        const monitor::Snapshots looks = co_await self->look();
        const auto& kept = self->history_.looks();
        if (kept.empty() || kept.back() != looks.now) self->history_.add(looks.now);
        (void)co_await core.stopping.pause_for(core.ports.clock, self->history_pace());
    }
}

port::Task<monitor::Snapshots> SnapshotPoller::look() {
    if (is_polling_) {
        while (is_polling_) co_await snapshot_done_.wait();
    } else if (last_ == nullptr || core_.ports.clock.now() >= last_->at + pace()) {
        is_polling_ = true;
        co_await take_snapshot();
        is_polling_ = false;
        snapshot_done_.notify_all();
    }
    co_return history_.snapshots_for(last_, before_);
}

monitor::History SnapshotPoller::history() const {
    monitor::History history = history_;
    if (last_ != nullptr && (history.looks().empty() || history.looks().back() != last_))
        history.add(last_);
    return history;
}

port::Task<void> SnapshotPoller::ask([[maybe_unused]] port::Gate::Hold hold, node::Core* core,
                                     NodeId node, Reports* reports) {
    const auto answer = co_await core->cluster_side->ask(
        node, replicas::kLookCall, {}, core->ports.clock.now() + kNodeReportTimeout);
    auto report = answer ? replicas::decode_body<NodeReport>(answer->view()) : std::nullopt;
    if (report) (*reports)[node] = *std::move(report);
}

port::Task<void> SnapshotPoller::take_snapshot() {
    const Instant began = core_.ports.clock.now();
    const Timestamp wall = core_.shard.wall_now();
    if (!layout_ || layout_->view != core_.view) layout_.emplace(core_.view);
    const NodeId self = core_.config.node_id;
    Reports reports;
    port::Gate asked;
    for (const auto& [node, state] : layout_->view->state().nodes()) {
        if (node == self || core_.cluster_side == nullptr) continue;
        core_.ports.spawn.spawn(ask(asked.enter(), &core_, node, &reports));
    }
    reports[self] = co_await core_.part<Reporter>().report();
    while (asked.held() > 0) co_await asked.left().wait();
    // Yield first: the last response resumed this coroutine from inside a gate method, which must
    // return before the gate is destroyed.
    co_await port::yield(core_.ports.spawn);

    monitor::Snapshot look = assemble(*layout_, std::move(reports), peer_reports());
    look.at = began;
    look.wall = wall;
    look.lacks_site_lease = !node::may_acknowledge_writes(core_);
    look.own_fault = node::health_text(node::health_of(core_));
    if (core_.config.backups != nullptr) {
        const auto status = backupplan::status_of(*core_.config.backups, core_.view->state(), wall);
        look.has_backup_problem = !status.problem.empty();
        look.is_backup_overdue = status.is_overdue;
    }
    if (last_ != nullptr) monitor::share_equal_parts(look, *last_);
    entry_count_ = look.entry_count();
    before_ = std::exchange(last_, std::make_shared<const monitor::Snapshot>(std::move(look)));
}

PeerReports SnapshotPoller::peer_reports() const {
    if (core_.shared.cluster == nullptr) {
        // A single node leads every partition that it can open. A partition may also be missing
        // because its topic has just changed.
        const NodeId leader =
            core_.view == layout_->view ? monitor::kNoLeader : core_.config.node_id;
        return {.is_heard = [](NodeId) { return false; },
                .leader_of = [leader](TopicId, std::int32_t) { return leader; }};
    }
    const replicas::Leaders& leaders = core_.shared.cluster->leaders();
    return {.is_heard = [&leaders](NodeId node) { return leaders.is_heard(node); },
            .leader_of =
                [&leaders](TopicId topic, std::int32_t partition) {
                    const replicas::Lead* const lead =
                        leaders.find({.topic = topic, .partition = PartitionId(partition)});
                    return lead == nullptr ? monitor::kNoLeader : lead->leader;
                }};
}

}  // namespace dlog::console
