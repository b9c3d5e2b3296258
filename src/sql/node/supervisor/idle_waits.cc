#include "supervisor/idle_waits.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <set>
#include <utility>

#include "base/result.h"
#include "client/admin/admin.h"
#include "node/cross_core.h"
#include "node/log_start.h"
#include "node/partition_watch.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "snapshots/cuts.h"
#include "supervisor/errors.h"
#include "supervisor/requests/mirror_cuts.h"

namespace dlog::supervisor {

namespace {

/// The polling interval for remote leaders.
constexpr Duration kLeaderPollInterval = milliseconds(40);

using Partitions = std::vector<node::WatchedPartition>;
using WatchedTopic = contract::Pause::Watched;

/// Appends the topic's partitions, without their offsets.
contract::Result<void> add_watched(const NodeLog& log, const std::string& name,
                                   Partitions& partitions) {
    DLOG_TRY(log.check_read(name));
    const node::TopicView* const topic = log.core().view->find(std::string_view(name));
    if (topic == nullptr) return std::unexpected(no_such_topic(name));
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        partitions.push_back({.topic = topic->topic->id,
                              .partition = i,
                              .owner = topic->owner(i),
                              .readable_to = kNoOffset,
                              // A cut can grow while the last stable offset stays.
                              .isolation = partition::Isolation::kUncommitted,
                              .log_start_offset = kNoOffset});
    }
    return {};
}

/// Returns nullopt if the statement should resume now, because a topic was deleted, gained
/// partitions, or is no longer readable.
std::optional<Partitions> watched_partitions(const contract::Pause& pause, const NodeLog& log) {
    Partitions partitions;
    for (const WatchedTopic& topic : pause.watched) {
        const std::size_t first = partitions.size();
        if (!add_watched(log, topic.topic, partitions) ||
            partitions.size() - first != topic.ends.size())
            return std::nullopt;
        for (std::size_t i = 0; i < topic.ends.size(); ++i)
            partitions[first + i].readable_to = Offset(topic.ends[i]);
    }
    std::ranges::sort(partitions, {}, &node::WatchedPartition::owner);
    return partitions;
}

/// Fills in the current offsets and leader epoch. Returns false if this core is not the leader of
/// one of its partitions.
bool complete(node::Core& owner, Partitions& partitions) {
    for (node::WatchedPartition& watched : partitions) {
        if (watched.owner != owner.id()) continue;
        const auto partition = owner.shard.find(watched.topic, PartitionId(watched.partition));
        if (partition == nullptr || !partition->leadership().is_here) return false;
        watched.readable_to = partition->readable_to(watched.isolation);
        watched.log_start_offset = node::fetch_start(owner, *partition, watched.isolation);
        watched.leader_epoch = partition->leader_epoch();
    }
    return true;
}

port::Task<bool> are_led_here(node::Core* home, Partitions* partitions) {
    std::set<CoreId> owners;
    for (const node::WatchedPartition& watched : *partitions) owners.insert(watched.owner);
    for (const CoreId owner : owners) {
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

/// Requests the earliest or latest offsets from the leaders. A snapshot would poll all nodes.
port::Task<contract::Result<std::vector<std::int64_t>>> list_watched(NodeLog* log,
                                                                     std::string topic,
                                                                     std::size_t count,
                                                                     Timestamp which) {
    DLOG_CO_TRY(log->check_read(topic));
    std::vector<std::int32_t> numbers(count);
    std::iota(numbers.begin(), numbers.end(), 0);
    InternalClient& client = log->client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const auto listed = co_await client::list_offsets(
        client.cluster(), std::move(topic), std::move(numbers), which,
        client.cluster().default_deadline(), client::Isolation::kReadUncommitted);
    if (!listed) co_return std::unexpected(client.error_of(listed.error()));
    std::vector<std::int64_t> offsets(count);
    for (const client::ListedOffset& one : *listed)
        offsets.at(static_cast<std::size_t>(one.partition)) = one.offset.value;
    co_return offsets;
}

/// A mirror's table changes when its round is served, after its offsets have moved.
port::Task<void> add_served_end(node::Core* core, TopicId id, WatchedTopic* topic) {
    const std::optional<TopicId> served = find_served_cuts(*core->view, id);
    if (!served) co_return;
    const Instant now = core->ports.clock.now();
    snapshots::CutsRequest request{.partitions = {{*served, PartitionId(0)}},
                                   .deadline = now + milliseconds(contract::kPauseIdleMs)};
    const auto found = co_await snapshots::find_cuts(core, std::move(request));
    topic->firsts.push_back(found && !found->cuts.empty() ? found->cuts[0].range.end.value : -1);
}

port::Task<bool> have_grown(NodeLog* log, const contract::Pause* pause) {
    for (const WatchedTopic& topic : pause->watched) {
        const auto ends =
            co_await list_watched(log, topic.topic, topic.ends.size(), client::kLatestOffset);
        if (!ends || *ends != topic.ends) co_return true;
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
    const Partitions seen = *partitions;
    if (co_await are_led_here(&core, &*partitions)) {
        constexpr auto kEnd = &node::WatchedPartition::readable_to;
        if (!std::ranges::equal(seen, *partitions, {}, kEnd, kEnd)) co_return;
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

port::Task<contract::Result<std::vector<WatchedTopic>>> find_watched(
    NodeLog* log, std::vector<std::string> topics) {
    std::vector<WatchedTopic> all;
    for (const std::string& name : topics) {
        Partitions partitions;
        DLOG_CO_TRY(add_watched(*log, name, partitions));
        WatchedTopic& topic = all.emplace_back();
        topic.topic = name;
        if (co_await are_led_here(&log->core(), &partitions)) {
            for (const node::WatchedPartition& one : partitions) {
                topic.ends.push_back(one.readable_to.value);
                topic.firsts.push_back(one.log_start_offset.value);
            }
        } else {
            const std::size_t count = partitions.size();
            DLOG_CO_TRY_ASSIGN(topic.ends,
                               co_await list_watched(log, name, count, client::kLatestOffset));
            DLOG_CO_TRY_ASSIGN(topic.firsts,
                               co_await list_watched(log, name, count, client::kEarliestOffset));
        }
        co_await add_served_end(&log->core(), partitions.front().topic, &topic);
    }
    co_return all;
}

}  // namespace dlog::supervisor
