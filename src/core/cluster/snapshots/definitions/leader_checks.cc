#include "snapshots/definitions/leader_checks.h"

#include <algorithm>
#include <memory>

#include "base/assert.h"
#include "control/catalog_calls.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "partition/hybrid_clock.h"
#include "partition/partition.h"
#include "snapshots/definitions/barrier.h"

namespace dlog::definitions {

namespace {

constexpr Duration kCatchUpTimeout = seconds(5);

}  // namespace

void LeaderChecks::view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) {
    for (const coordination::DeletedTopic& topic : deleted_topics) {
        if (topic.is_renamed) continue;
        caught_up_.erase(caught_up_.lower_bound({topic.id, PartitionId(0)}),
                         caught_up_.upper_bound({topic.id, PartitionId(INT32_MAX)}));
    }
    if (can_miss_changes()) {
        // A partition is opened, and may elect its leader, before the metadata lists it.
        const node::MetadataPtr previous = std::exchange(seen_, core_.view);
        seen_->visit_changes(previous.get(), [this](const auto* /*before*/, const auto* after) {
            if (after != nullptr) leadership_changed(after->topic->id);
        });
    }
    metadata_changed_.notify_all();
}

void LeaderChecks::leadership_changed(TopicId topic) {
    if (!can_miss_changes() || core_.stopping.is_raised()) return;
    elected_.insert(topic);
    if (!std::exchange(is_catching_up_, true)) core_.ports.spawn.spawn(catch_up());
}

std::vector<node::Call> LeaderChecks::calls() {
    return {{replicas::kBarrierCall, serve_barrier_call}};
}

void LeaderChecks::measure(node::MetricSums& sums) const {
    sums.counter("dlog_definitions_outdated_total",
                 "SQL appends and cuts that were rejected because their table had changed.",
                 outdated_);
    sums.counter("dlog_definitions_delayed_total",
                 "SQL appends and cuts that had to wait for a pending change or the controller.",
                 delayed_);
}

Verdict LeaderChecks::check_append(const partition::Partition& log,
                                   const node::ExpectedDefinition& expected) {
    DLOG_ASSERT(expected.is_checked(), expected.version);
    const auto definition = known(log);
    return count(definition ? judge_append(*definition, expected) : Verdict::kBehind);
}

Verdict LeaderChecks::check_cut(const partition::Partition& log, std::int64_t version,
                                HybridTime snapshot) {
    DLOG_ASSERT(version >= 0, version);
    const auto definition = known(log);
    return count(definition ? judge_cut(*definition, version, snapshot) : Verdict::kBehind);
}

bool LeaderChecks::is_caught_up(const partition::Partition& log) const {
    if (!can_miss_changes()) return true;
    const auto found = caught_up_.find({log.key().topic_id, log.key().partition});
    return found != caught_up_.end() && found->second == log.leader_epoch();
}

std::optional<KnownDefinition> LeaderChecks::known(const partition::Partition& log) {
    const node::TopicView* const topic = core_.view->find(log.key().topic_id);
    if (topic == nullptr) return std::nullopt;
    const metadata::CatalogEntry& entry = topic->topic->catalog;
    partition::HybridClock& clock = core_.shard.hybrid_clock();
    if (entry.current.time > HybridTime{}) clock.observe(entry.current.time);
    KnownDefinition known{.version = entry.current.version,
                          .pending = entry.pending,
                          .is_caught_up = is_caught_up(log)};
    if (!known.is_caught_up) leadership_changed(topic->topic->id);
    if (entry.is_pending()) {
        const auto& changes = core_.view->state().pending_changes();
        const auto change = changes.find(entry.pending);
        DLOG_ASSERT(change != changes.end(), topic->topic->name);
        known.prepared_at = change->second->prepared_at;
    }
    return known;
}

bool LeaderChecks::can_miss_changes() const {
    return core_.shared.cluster != nullptr && core_.view != nullptr;
}

Verdict LeaderChecks::count(Verdict verdict) {
    if (verdict != Verdict::kServe) ++(verdict == Verdict::kOutdated ? outdated_ : delayed_);
    return verdict;
}

LeaderChecks::Epochs LeaderChecks::find_new_leaders(const std::set<TopicId>& topics) {
    Epochs found;
    for (const TopicId id : topics) {
        const node::TopicView* const topic = core_.view->find(id);
        for (std::int32_t i = 0; topic != nullptr && i < topic->partition_count(); ++i) {
            const partition::PartitionPtr log = core_.shard.find(id, PartitionId(i));
            if (log == nullptr || !log->leadership().is_here) {
                caught_up_.erase({id, PartitionId(i)});
            } else if (!is_caught_up(*log)) {
                found[{id, PartitionId(i)}] = log->leader_epoch();
            }
        }
    }
    return found;
}

port::Task<void> LeaderChecks::catch_up() {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    // The elections of one event loop turn share a request.
    co_await port::yield(core_.ports.spawn);
    while (!elected_.empty() && !core_.stopping.is_raised()) {
        std::set<TopicId> topics = std::exchange(elected_, {});
        // The epochs are read first, so the request begins after their elections.
        const Epochs leaders = find_new_leaders(topics);
        if (leaders.empty()) continue;
        if (co_await control::catch_up_with_controller(&core_, clock.now() + kCatchUpTimeout)) {
            for (const auto& [partition, epoch] : leaders) {
                if (core_.view->find(partition.first) != nullptr) caught_up_[partition] = epoch;
            }
            continue;
        }
        elected_.merge(topics);
        (void)co_await core_.stopping.pause_for(clock, kElectionRetryPause);
    }
    is_catching_up_ = false;
}

node::TopicViewPtr with_pending_rules(const node::MetadataSnapshot& view, TopicId topic,
                                      metadata::ChangeId change) {
    const node::TopicView* const present = view.find(topic);
    if (present == nullptr || change.is_zero() || present->topic->catalog.pending != change) {
        return nullptr;
    }
    const auto& topics = view.state().pending_changes().find(change)->second->topics;
    const auto pending = std::ranges::find(topics, topic, &metadata::PendingTopic::id);
    DLOG_ASSERT(pending != topics.end(), present->topic->name);
    auto next = std::make_shared<node::TopicView>(*present);
    next->set_rules(pending->next.spec());
    return next;
}

}  // namespace dlog::definitions
