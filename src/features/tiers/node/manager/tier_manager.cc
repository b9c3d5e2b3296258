#include "tiers/node/manager/tier_manager.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/system_topics.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "partition/tiered_log.h"
#include "port/turn.h"
#include "tiers/node/coordinator/cluster_objects.h"
#include "tiers/node/manager/tier_store.h"

namespace dlog::tiermanager {

using port::Task;

namespace {

/// A retention job mostly waits for a commit of the coordinator, and holds no data.
constexpr std::size_t kRetentionWorkersMax = 32;
constexpr std::size_t kStoreWorkersMax = 4;
constexpr std::int64_t kLeftoverSearchIntervals = 32;
constexpr Duration kSweepPauseMax = seconds(3600);

bool has_lists(const node::Core& core) {
    return core.view->find(kTiersTopicName) != nullptr;
}

/// Adds the topics that still have a list although their settings no longer show that they were
/// tiered. `probed` has the partitions that need no further request.
Task<void> find_leftovers(Context* context, std::set<TopicId>* topics,
                          std::set<tiers::PartitionKey>* probed) {
    node::Core& core = context->core;
    if (!has_lists(core)) co_return;
    std::erase_if(*probed, [&](const auto& key) { return core.view->find(key.topic) == nullptr; });
    std::vector<tiers::PartitionKey> unknown;
    for (const partition::PartitionPtr& log : core.shard.partitions()) {
        const tiers::PartitionKey key{log->key().topic_id, log->key().partition};
        if (log->leadership().is_here && !topics->contains(key.topic) && !probed->contains(key))
            unknown.push_back(key);
    }
    for (const tiers::PartitionKey key : unknown) {
        if (core.view->find(key.topic) == nullptr) continue;
        const auto list = co_await context->lists.get(key);
        if (!list) co_return;
        probed->insert(key);
        if ((*list)->state == tiers::ListState::kActive && core.view->find(key.topic) != nullptr)
            topics->insert(key.topic);
        co_await port::yield_if_due(core.ports);
    }
}

}  // namespace

TierManager::TierManager(node::Core& core)
    : core_(core),
      retention_queue_{&TieredPartition::has_retention_work, &TieredPartition::run_retention_job,
                       kRetentionWorkersMax},
      store_queue_{&TieredPartition::has_store_work, &TieredPartition::run_store_job,
                   kStoreWorkersMax} {}

TieredPartition* TierManager::find(const partition::Partition& log) const {
    const auto found = partitions_.find({log.key().topic_id, log.key().partition});
    if (found == partitions_.end()) return nullptr;
    return found->second->is_of(log) && found->second->is_current() ? found->second.get() : nullptr;
}

Task<std::expected<void, std::string>> TierManager::start() {
    objects::Store* const store = store_of(core_);
    if (store == nullptr) co_return {};
    const node::TierSettings& settings = *core_.config.tier;
    if (settings.upload_bytes_per_second > 0)
        upload_rate_.set(static_cast<double>(settings.upload_bytes_per_second));
    context_.emplace(core_, settings, *store, core_.part<tiercoordinator::SegmentLists>(),
                     core_.other(node::kControllerCore).part<TierManager>().upload_rate_);
    view_changed({});
    core_.ports.spawn.spawn(run_checks(this));
    core_.ports.spawn.spawn(run_collector(this));
    if (core_.id() == node::kControllerCore) core_.ports.spawn.spawn(run_registration(this));
    co_return {};
}

Task<void> TierManager::stop() {
    if (context_) context_->stopping.raise();
    core_.part<tiercoordinator::SegmentLists>().interrupt();
    co_return;
}

void TierManager::release() {
    partitions_.clear();
    seen_.reset();
}

void TierManager::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (!context_ || context_->stopping.is_raised()) return;
    const node::MetadataPtr previous = std::exchange(seen_, core_.view);
    seen_->visit_changes(previous.get(), [this](const auto* before, const auto* after) {
        if (after == nullptr) {
            topics_.erase(before->topic->id);
            return;
        }
        const TopicId id = after->topic->id;
        leadership_changed(id);
        for (auto at = partitions_.lower_bound({id, PartitionId(0)});
             at != partitions_.end() && at->first.topic == id; ++at) {
            at->second->topic_changed();
        }
    });
}

void TierManager::leadership_changed(TopicId id) {
    const node::TopicView* const topic = seen_ == nullptr ? nullptr : seen_->find(id);
    if (topic == nullptr || topics_.contains(id)) return;
    const storage::TierConfig& config = topic->log_config.tier;
    bool is_wanted = config.is_enabled || config.deletes_on_disable;
    for (std::int32_t i = 0; i < topic->partition_count() && !is_wanted; ++i) {
        if (topic->owner(i) != core_.id()) continue;
        const auto log = core_.shard.find(id, PartitionId(i));
        is_wanted = log != nullptr && log->tier().has_remote_range();
    }
    if (is_wanted) topics_.insert(id);
}

void TierManager::track(const node::TopicView& topic) {
    for (std::int32_t i = 0; i < topic.partition_count(); ++i) {
        if (topic.owner(i) != core_.id()) continue;
        const tiers::PartitionKey key{topic.topic->id, PartitionId(i)};
        auto log = core_.shard.find(key.topic, key.partition);
        if (log == nullptr || log->is_closed()) continue;
        PartitionPtr& partition = partitions_[key];
        if (partition == nullptr || !partition->is_of(*log) || !partition->is_current()) {
            partition = std::make_shared<TieredPartition>(*context_, std::move(log));
            partition->topic_changed();
        }
        offer(retention_queue_, key, partition);
        offer(store_queue_, key, partition);
    }
}

void TierManager::offer(Queue& queue, tiers::PartitionKey key, const PartitionPtr& partition) {
    if (!partition->is_current() || !((*partition).*queue.has_work)()) return;
    if (!queue.busy.insert(key).second) return;
    queue.waiting.emplace_back(key, partition);
    if (queue.workers == queue.workers_max) return;
    ++queue.workers;
    core_.ports.spawn.spawn(run_worker(this, &queue));
}

Task<void> TierManager::run_worker(TierManager* self, Queue* queue) {
    const port::Gate::Hold hold = self->core_.work.enter();
    co_await port::yield(self->core_.ports.spawn);
    while (!queue->waiting.empty()) {
        const auto [key, partition] = std::move(queue->waiting.front());
        queue->waiting.pop_front();
        bool has_more = false;
        if (partition->is_current()) has_more = co_await ((*partition).*queue->run)();
        queue->busy.erase(key);
        if (has_more) self->offer(*queue, key, partition);
        co_await port::yield_if_due(self->core_.ports);
    }
    --queue->workers;
}

Task<void> TierManager::run_checks(TierManager* self) {
    node::Core& core = self->core_;
    Context& context = *self->context_;
    const port::Gate::Hold hold = core.work.enter();
    do {
        std::erase_if(self->partitions_, [](const auto& one) { return !one.second->is_current(); });
        for (const TopicId id : std::vector(self->topics_.begin(), self->topics_.end())) {
            if (const node::TopicView* const topic = core.view->find(id)) self->track(*topic);
            co_await port::yield_if_due(core.ports);
        }
    } while (co_await context.stopping.pause_for(core.ports.clock, context.settings.interval));
}

Task<void> TierManager::run_collector(TierManager* self) {
    node::Core& core = self->core_;
    Context& context = *self->context_;
    const port::Gate::Hold hold = core.work.enter();
    Backoff backoff;
    std::set<tiers::PartitionKey> probed;
    std::int64_t intervals = 0;
    const Duration sweep_pause = std::min(context.settings.orphan_age, kSweepPauseMax);
    Instant sweep_at = core.id() == node::kControllerCore ? context.now() + sweep_pause : kNever;
    while (co_await context.stopping.pause_for(core.ports.clock, context.settings.interval)) {
        if (++intervals % kLeftoverSearchIntervals == 0)
            co_await find_leftovers(&context, &self->topics_, &probed);
        if (context.now() >= sweep_at && has_lists(core)) {
            const auto swept = co_await context.lists.sweep();
            if (!swept && !context.stopping.is_raised()) {
                core.ports.log.warn("cannot delete leftovers of tiered storage; it will be retried",
                                    {{"reason", swept.error().text}});
            }
            sweep_at = context.now() + sweep_pause;
        }
        if (!backoff.is_over(context.now())) continue;
        const auto deleted = co_await context.lists.collect();
        if (deleted) {
            context.counters.deleted_segments += deleted->segments;
            context.counters.deleted_bytes += deleted->bytes;
            backoff.reset();
        } else if (!context.stopping.is_raised()) {
            context.extend(backoff);
            ++context.counters.errors;
            core.ports.log.warn("cannot delete objects of tiered storage; it will be retried",
                                {{"reason", deleted.error().text}});
        }
    }
}

/// A copy of the cluster deletes an object only `tier.delete.delay.ms` after unlisting it, so this
/// loop has several chances to record the conflict first.
Task<void> TierManager::run_registration(TierManager* self) {
    node::Core& core = self->core_;
    Context& context = *self->context_;
    const port::Gate::Hold hold = core.work.enter();
    const node::TierSettings& settings = context.settings;
    std::optional<tiers::ManifestVersion> own;
    std::string logged;
    for (Duration pause = settings.interval;
         co_await context.stopping.pause_for(core.ports.clock, pause);) {
        if (!has_lists(core)) continue;
        pause = std::max(settings.interval, Duration{settings.delete_delay.ns / 4});
        const auto conflict = co_await tiercoordinator::register_node(&core, &context.store, &own);
        if (context.stopping.is_raised()) break;
        const std::string error = conflict ? *conflict : conflict.error().text;
        if (std::exchange(logged, error) != error && !error.empty()) {
            core.ports.log.warn("cannot confirm that only this cluster uses its objects",
                                {{"reason", error}});
        }
        if (!conflict || *conflict == context.conflict) continue;
        for (CoreId id{0}; id.value < core.ports.spawn.core_count(); ++id.value) {
            co_await node::on(&core, &core.other(id), [&](node::Core& there) {
                auto& theirs = there.part<TierManager>().context_;
                if (theirs) theirs->conflict = *conflict;
            });
        }
    }
}

void TierManager::measure(node::MetricSums& sums) const {
    if (!context_) return;
    node::TierStatus total;
    for (const auto& [key, partition] : partitions_) {
        if (!partition->is_leader() || !partition->is_current()) continue;
        const node::TierStatus status = partition->status();
        total.remote_bytes += status.remote_bytes;
        total.lag_bytes += status.lag_bytes;
        total.lag_age = std::max(total.lag_age, status.lag_age);
    }
    const Counters& counters = context_->counters;
    sums.counter("dlog_tier_uploaded_bytes_total", "Bytes of remote segments uploaded.",
                 counters.uploaded_bytes);
    sums.counter("dlog_tier_uploaded_segments_total", "Remote segments uploaded.",
                 counters.uploaded_segments);
    sums.counter("dlog_tier_deleted_bytes_total", "Bytes of remote segments deleted.",
                 counters.deleted_bytes);
    sums.counter("dlog_tier_deleted_segments_total", "Remote segments deleted.",
                 counters.deleted_segments);
    sums.counter("dlog_tier_errors_total",
                 "Failed attempts to upload, list, check or delete remote segments.",
                 counters.errors);
    sums.gauge("dlog_tier_remote_bytes",
               "Bytes of records in the object store, for the partitions that this node leads.",
               total.remote_bytes);
    sums.gauge("dlog_tier_upload_lag_bytes",
               "Estimated bytes of committed records that are not in the object store yet.",
               total.lag_bytes);
    sums.peak("dlog_tier_upload_lag_seconds",
              "The age of the oldest committed record that is not in the object store yet.",
              static_cast<std::uint64_t>(total.lag_age.ms() / 1000));
}

std::optional<node::TierStatus> TierManager::status_of(const partition::Partition& log) const {
    if (!log.config().tier.is_enabled) return std::nullopt;
    if (const TieredPartition* const tiered = find(log)) return tiered->status();
    node::TierStatus status;
    if (core_.config.tier == nullptr) {
        status.last_error = "node " + std::to_string(core_.config.node_id.value) +
                            " has no object store; restart it with --tier URL";
    }
    return status;
}

bool TierManager::awaits_list(const partition::Partition& log) const {
    if (core_.config.tier == nullptr || !is_freshly_rescued(core_, log)) return false;
    const TieredPartition* const tiered = find(log);
    return tiered == nullptr || tiered->awaits_list();
}

void report_source_error(const node::Core& core, const partition::Partition& partition,
                         std::string text) {
    if (TieredPartition* const tiered = core.part<TierManager>().find(partition))
        tiered->set_source_error(std::move(text));
}

void report_table_error(const node::Core& core, const partition::Partition& partition,
                        std::string text) {
    if (TieredPartition* const tiered = core.part<TierManager>().find(partition))
        tiered->set_table_error(std::move(text));
}

void report_source_list(const node::Core& core, const partition::Partition& partition,
                        std::shared_ptr<const tiers::SegmentList> list) {
    if (TieredPartition* const tiered = core.part<TierManager>().find(partition))
        tiered->set_source_list(std::move(list));
}

}  // namespace dlog::tiermanager
