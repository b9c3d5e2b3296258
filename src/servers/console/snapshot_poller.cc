#include "console/snapshot_poller.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "console/reporter.h"
#include "control/cluster_side.h"
#include "port/clock.h"
#include "replicas/call_body.h"
#include "replicas/cluster.h"

namespace dlog::console {

namespace {

constexpr Duration kPaceLeast = seconds(2);
constexpr Duration kHistoryPaceLeast = seconds(10);
constexpr Duration kHistoryPaceMost = seconds(600);
/// A look takes about two microseconds for each entry (decisions/0030). With these pauses that is a
/// fifth of a percent of a core while somebody is looking.
constexpr Duration kPaceOfEntry = milliseconds(1);
constexpr Duration kHistoryPaceOfEntry = milliseconds(6);
/// A node that takes longer to answer is shown without its numbers.
constexpr Duration kNodeReportTimeout = seconds(1);

}  // namespace

void Watcher::start() {
    DLOG_ASSERT(core_.id() == node::kControllerCore && core_.view != nullptr);
    core_.ports.spawn.spawn(keep_history(this));
}

Duration Watcher::pace() const {
    return std::max(kPaceLeast, kPaceOfEntry * static_cast<std::int64_t>(entry_count_));
}

Duration Watcher::history_pace() const {
    const Duration wanted = kHistoryPaceOfEntry * static_cast<std::int64_t>(entry_count_);
    // Whole multiples, so that the steps of curves seldom change.
    return std::clamp(kHistoryPaceLeast * (wanted.ns / kHistoryPaceLeast.ns), kHistoryPaceLeast,
                      kHistoryPaceMost);
}

port::Task<void> Watcher::keep_history(Watcher* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    // The node says that it is ready first.
    co_await port::yield(core.ports.spawn);
    while (!core.stopping.is_raised()) {
        const monitor::Looks looks = co_await self->look();
        const auto& kept = self->history_.looks();
        if (kept.empty() || kept.back() != looks.now) self->history_.add(looks.now);
        (void)co_await core.stopping.pause_for(core.ports.clock, self->history_pace());
    }
}

port::Task<monitor::Looks> Watcher::look() {
    if (is_looking_) {
        while (is_looking_) co_await has_looked_.wait();
    } else if (last_ == nullptr || core_.ports.clock.now() >= last_->at + pace()) {
        is_looking_ = true;
        co_await take_look();
        is_looking_ = false;
        has_looked_.notify_all();
    }
    co_return history_.looks_for(last_, before_);
}

monitor::History Watcher::history() const {
    monitor::History history = history_;
    if (last_ != nullptr && (history.looks().empty() || history.looks().back() != last_))
        history.add(last_);
    return history;
}

port::Task<void> Watcher::ask([[maybe_unused]] port::Gate::Hold hold, node::Core* core, NodeId node,
                              Reports* reports) {
    const auto answer = co_await core->cluster_side->ask(
        node, replicas::kLookCall, {}, core->ports.clock.now() + kNodeReportTimeout);
    auto report = answer ? replicas::decode_body<NodeReport>(answer->view()) : std::nullopt;
    if (report) (*reports)[node] = *std::move(report);
}

port::Task<void> Watcher::take_look() {
    const Instant began = core_.ports.clock.now();
    const Timestamp wall = core_.ports.clock.wall_now();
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
    // The last answer has resumed this coroutine from within the gate, which is about to go.
    co_await port::yield(core_.ports.spawn);

    monitor::Look look = assemble(*layout_, std::move(reports), hearsay());
    look.at = began;
    look.wall = wall;
    if (last_ != nullptr) monitor::share_equal_parts(look, *last_);
    entry_count_ = look.entry_count();
    before_ = std::exchange(last_, std::make_shared<const monitor::Look>(std::move(look)));
}

Hearsay Watcher::hearsay() const {
    if (core_.shared.cluster == nullptr) {
        // The node leads all that it can open. Topics that have just changed may come or go.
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
