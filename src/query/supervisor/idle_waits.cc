#include "supervisor/idle_waits.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "node/cross_core.h"
#include "node/partition_watch.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

/// The polling interval for remote leaders.
constexpr Duration kLeaderPollInterval = milliseconds(40);

using Partitions = std::vector<node::WatchedPartition>;

/// Returns nullopt if the statement should resume now, because a topic was deleted, gained
/// partitions, or is no longer readable.
std::optional<Partitions> watched_partitions(const contract::Pause& pause, const NodeLog& log) {
    Partitions partitions;
    for (const auto& [name, ends] : pause.watched) {
        if (!log.check_read(name)) return std::nullopt;
        const node::TopicView* const topic = log.core().view->find(std::string_view(name));
        if (topic == nullptr || topic->partition_count() != std::ssize(ends)) return std::nullopt;
        for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
            partitions.push_back({.topic = topic->topic->id,
                                  .partition = i,
                                  .owner = topic->owner(i),
                                  .readable_to = Offset(ends[static_cast<std::size_t>(i)]),
                                  .isolation = partition::Isolation::kCommitted,
                                  .log_start_offset = kNoOffset});
        }
    }
    std::ranges::sort(partitions, {}, &node::WatchedPartition::owner);
    return partitions;
}

/// Fills in the log start offset and leader epoch that `wait_for_progress` compares. Returns false
/// if this core is not the leader of one of its partitions.
bool complete(node::Core& owner, Partitions& partitions) {
    for (node::WatchedPartition& watched : partitions) {
        if (watched.owner != owner.id()) continue;
        const auto partition = owner.shard.find(watched.topic, PartitionId(watched.partition));
        if (partition == nullptr || !partition->leadership().is_here) return false;
        watched.log_start_offset = partition->log_start_offset();
        watched.leader_epoch = partition->leader_epoch();
    }
    return true;
}

port::Task<bool> are_led_here(node::Core* home, Partitions* partitions) {
    for (std::size_t i = 0; i < partitions->size(); ++i) {
        const CoreId owner = (*partitions)[i].owner;
        if (i > 0 && owner == (*partitions)[i - 1].owner) continue;
        const auto work = [partitions](node::Core& core) { return complete(core, *partitions); };
        if (!co_await node::on(home, &home->other(owner), work)) co_return false;
    }
    co_return !home->stopping.is_raised();
}

/// Shared state, because the `watch` task outlives a cancelled wait.
struct Alarm {
    port::Notifier* changed = nullptr;
    bool has_rung = false;
};

port::Task<void> watch(node::Core* core, Partitions partitions, Instant deadline,
                       std::shared_ptr<Alarm> alarm) {
    const port::Gate::Hold hold = core->work.enter();
    co_await node::wait_for_progress(*core, partitions, deadline);
    alarm->has_rung = true;
    if (alarm->changed != nullptr) alarm->changed->notify_all();
}

port::Task<bool> have_grown(NodeLog* log, const contract::Pause* pause) {
    if (log->core().view == nullptr) co_return true;
    ipc::FindRanges question;
    for (const auto& [name, ends] : pause->watched) {
        const node::TopicView* const topic = log->core().view->find(std::string_view(name));
        if (topic == nullptr) co_return true;
        question.topics.push_back(name);
        question.ids.push_back(id_text(topic->topic->id));
    }
    const auto found = co_await log->find_ranges(std::move(question));
    if (!found) co_return true;
    for (std::size_t i = 0; i < found->size(); ++i) {
        const auto& ends = pause->watched[i].ends;
        if (!std::ranges::equal((*found)[i], ends, {}, &contract::OffsetRange::end)) co_return true;
    }
    co_return false;
}

}  // namespace

port::Task<void> wait_for_input(contract::Pause pause, NodeLog* log, port::Notifier* changed,
                                std::function<bool()> is_cut) {
    node::Core& core = log->core();
    port::Clock& clock = core.ports.clock;
    const Instant earliest = clock.now() + milliseconds(pause.least_ms);
    const Instant latest = earliest + milliseconds(contract::kPauseIdleMs);
    while (!is_cut() && clock.now() < earliest) (void)co_await changed->wait_until(clock, earliest);
    auto partitions = is_cut() ? std::nullopt : watched_partitions(pause, *log);
    if (!partitions) co_return;
    if (co_await are_led_here(&core, &*partitions)) {
        const auto alarm = std::make_shared<Alarm>(changed);
        core.ports.spawn.spawn(watch(&core, *std::move(partitions), latest, alarm));
        while (!is_cut() && !alarm->has_rung) (void)co_await changed->wait();
        alarm->changed = nullptr;
        co_return;
    }
    while (!is_cut() && clock.now() < latest) {
        if (co_await have_grown(log, &pause)) break;
        if (!is_cut()) (void)co_await changed->wait_until(clock, clock.now() + kLeaderPollInterval);
    }
}

}  // namespace dlog::supervisor
