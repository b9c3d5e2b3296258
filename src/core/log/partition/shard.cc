#include "partition/shard.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/open_log.h"
#include "partition/segment_marker.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "storage/index.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

namespace {

/// Delays the first scrub, so that it does not compete with startup I/O.
constexpr Duration kScrubDelay = seconds(60);

/// The removal of the last-segment marker is not synced. That would cost one sync per partition,
/// and a leftover marker is harmless because a topic id is never reused.
Task<Result<void>> delete_files(ShardServices* services, PartitionKey key) {
    (void)co_await services->ports.disk.remove(segment_marker_path(services->config.data_dir, key));
    PartitionDirectory dir(*services, partition_dir(services->config.data_dir, key));
    const auto done = co_await dir.remove();
    if (done) co_return {};
    services->ports.log.error(
        "a deleted partition's directory could not be removed",
        {{"folder", dir.path()}, {"error", port::disk_error_name(done.error())}});
    co_return unexpected(Error::kStorageFailed);
}

}  // namespace

ShardServices::ShardServices(const port::Ports& shard_ports, ShardConfig shard_config)
    : ports(shard_ports),
      config(std::move(shard_config)),
      flusher(ports),
      hybrid_clock(ports, config.data_dir),
      files(ports.disk, config.max_open_files),
      indexes(config.index_bytes),
      cleaner_budget(config.cleaner.budget != nullptr
                         ? config.cleaner.budget
                         : std::make_shared<CleanerBudget>(
                               config.cleaner.map_bytes, config.cleaner.io_bytes_per_second, 1)) {}

Shard::Shard(const port::Ports& ports, ShardConfig config)
    : services_(std::make_unique<ShardServices>(ports, std::move(config))) {}

Shard::~Shard() = default;

void Shard::set_settings_check(std::function<bool()> is_current) {
    services_->has_current_settings = std::move(is_current);
}

void Shard::set_other_replicas(RecordSource& source) {
    services_->other_replicas = &source;
}

void Shard::set_remote_log(RemoteLog& remote) {
    services_->remote_log = &remote;
}

void Shard::start() {
    port::Spawn& spawn = services_->ports.spawn;
    spawn.spawn(retention_loop(*this));
    spawn.spawn(checkpoint_loop(*this));
    spawn.spawn(eviction_loop(*this));
    spawn.spawn(reopen_loop(*this));
    if (services_->config.cleaner.is_enabled) spawn.spawn(compaction_loop(*this));
    if (services_->config.scrub_interval.ns > 0) spawn.spawn(scrub_loop(*this));
}

Task<Result<PartitionPtr>> Shard::open(PartitionKey key, storage::LogConfig config,
                                       LeaderEpoch epoch, RaftEvidence evidence) {
    DLOG_ASSERT(!services_->stopping.is_raised());
    auto opened = co_await try_open(key, config, epoch, std::move(evidence));
    const bool is_mine_to_retry = !opened && epoch != kNoEpoch;
    if (is_mine_to_retry) offline_.push_back({std::move(key), config, epoch});
    co_return opened;
}

Task<Result<PartitionPtr>> Shard::try_open(PartitionKey key, storage::LogConfig config,
                                           LeaderEpoch epoch, RaftEvidence evidence) {
    const Key id{key.topic_id, key.partition};
    DLOG_ASSERT(!partitions_.contains(id), key.topic, key.partition);
    PartitionDirectory dir(*services_, partition_dir(services_->config.data_dir, key));
    DLOG_CO_TRY_ASSIGN(std::unique_ptr<storage::Log> log,
                       co_await open_log(*services_, dir, SegmentMarker(*services_, key), config,
                                         epoch, std::move(evidence)));
    auto partition = std::make_shared<Partition>(*services_, std::move(key), std::move(dir),
                                                 std::move(log), epoch);
    partitions_.emplace(id, partition);
    co_return partition;
}

PartitionPtr Shard::find(TopicId topic, PartitionId partition) const {
    const auto found = partitions_.find(Key{topic, partition});
    return found == partitions_.end() ? nullptr : found->second;
}

std::vector<Shard::Closed>::iterator Shard::find_offline(const Key& id) {
    return std::ranges::find_if(offline_, [&](const Closed& closed) {
        return Key{closed.key.topic_id, closed.key.partition} == id;
    });
}

void Shard::set_config(TopicId topic, PartitionId partition, const storage::LogConfig& config) {
    const Key id{topic, partition};
    if (const auto open = partitions_.find(id); open != partitions_.end()) {
        open->second->set_config(config);
    } else if (const auto closed = find_offline(id); closed != offline_.end()) {
        closed->config = config;
    }
}

Task<Result<void>> Shard::remove(TopicId topic, PartitionId partition) {
    const Key id{topic, partition};
    if (const auto closed = find_offline(id); closed != offline_.end()) {
        const PartitionKey key = closed->key;
        offline_.erase(closed);
        while (reopening_ == id) co_await reopened_.wait();
        co_return co_await delete_files(services_.get(), key);
    }
    const auto found = partitions_.find(id);
    if (found == partitions_.end()) {
        // A replica that could not be opened may still have a last-segment marker file.
        const PartitionKey key{.topic = {}, .topic_id = topic, .partition = partition};
        (void)co_await services_->ports.disk.remove(
            segment_marker_path(services_->config.data_dir, key));
        co_return {};
    }
    const PartitionPtr removed = found->second;
    partitions_.erase(found);
    removed->close();
    co_await removed->drain(false);
    co_return co_await delete_files(services_.get(), removed->key());
}

Task<void> Shard::close(TopicId topic, PartitionId partition) {
    const auto found = partitions_.find(Key{topic, partition});
    if (found == partitions_.end()) co_return;
    const PartitionPtr closed = found->second;
    partitions_.erase(found);
    closed->close();
    co_await closed->drain(true);
}

Task<Result<void>> Shard::release_files(PartitionKey key) {
    SegmentMarker marker(*services_, key);
    const auto removed = co_await marker.remove();
    if (removed) co_return {};
    services_->ports.log.error(
        "a partition's last-segment marker could not be removed",
        {{"file", marker.path()}, {"error", port::disk_error_name(removed.error())}});
    co_return unexpected(Error::kStorageFailed);
}

Task<Result<void>> Shard::remove_dir(PartitionKey key) {
    DLOG_CO_TRY(co_await release_files(key));
    co_return co_await delete_files(services_.get(), std::move(key));
}

std::vector<PartitionPtr> Shard::partitions() const {
    std::vector<PartitionPtr> all;
    all.reserve(partitions_.size());
    for (const auto& [id, partition] : partitions_) all.push_back(partition);
    // Sort, so that operations on all partitions run in a deterministic order.
    std::sort(all.begin(), all.end(), [](const PartitionPtr& a, const PartitionPtr& b) {
        if (a->key().topic != b->key().topic) return a->key().topic < b->key().topic;
        return std::tie(a->key().topic_id, a->key().partition) <
               std::tie(b->key().topic_id, b->key().partition);
    });
    return all;
}

namespace {

Task<void> drain_one(PartitionPtr partition, port::Gate& gate) {
    const port::Gate::Hold hold = gate.enter();
    co_await partition->drain(true);
}

}  // namespace

Task<void> Shard::stop() {
    services_->stopping.raise();
    services_->tail_grew.notify_all();
    while (loops_.held() > 0) co_await loops_.left().wait();
    // Drain concurrently, so that the final syncs and checkpoints are batched.
    port::Gate draining;
    for (const PartitionPtr& partition : partitions()) {
        partition->close();
        services_->ports.spawn.spawn(drain_one(partition, draining));
    }
    while (draining.held() > 0) co_await draining.left().wait();
    port::Gate& downloads = services_->remote_fetches.running();
    while (downloads.held() > 0) co_await downloads.left().wait();
    partitions_.clear();
    co_await services_->hybrid_clock.stop();
}

Task<void> Shard::retention_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    const Duration interval = services.config.retention_interval;
    while (co_await services.stopping.pause_for(services.ports.clock, interval)) {
        for (const PartitionPtr& partition : self.partitions()) {
            if (services.stopping.is_raised()) break;
            co_await partition->apply_retention();
        }
    }
}

Task<void> Shard::checkpoint_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    const Duration interval = services.config.checkpoint_interval;
    while (co_await services.stopping.pause_for(services.ports.clock, interval)) {
        for (const PartitionPtr& partition : self.partitions()) partition->housekeep();
        services.hybrid_clock.housekeep();
        services.remote_fetches.expire(services.ports.clock.now());
    }
}

Task<void> Shard::reopen_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    const Duration interval = services.config.reopen_interval;
    while (co_await services.stopping.pause_for(services.ports.clock, interval)) {
        // Iterate over a copy, because the list can change during a retry.
        for (const Closed& closed : std::vector<Closed>(self.offline_)) {
            if (services.stopping.is_raised()) break;
            co_await self.reopen({closed.key.topic_id, closed.key.partition});
        }
    }
}

Task<void> Shard::reopen(Key id) {
    const auto closed = find_offline(id);
    if (closed == offline_.end()) co_return;
    reopening_ = id;
    const Closed tried = *closed;
    const auto opened = co_await try_open(tried.key, tried.config, tried.epoch);
    reopening_.reset();
    const auto still = find_offline(id);
    if (opened && still != offline_.end()) {
        (*opened)->set_config(still->config);
        offline_.erase(still);
        services_->ports.log.info(
            "a partition that failed to open is now online",
            {{"folder", partition_dir(services_->config.data_dir, tried.key)}});
    } else if (opened) {
        // The partition was removed during the retry. `remove` continues after this drain.
        partitions_.erase(id);
        (*opened)->close();
        co_await (*opened)->drain(false);
    }
    reopened_.notify_all();
}

/// Compacts one partition at a time, the most urgent first.
Task<void> Shard::compaction_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    port::Clock& clock = services.ports.clock;
    while (!services.stopping.is_raised()) {
        PartitionPtr dirtiest;
        double highest = 0;
        for (const PartitionPtr& partition : self.partitions()) {
            const double urgency = co_await partition->compaction_urgency();
            if (urgency > highest) dirtiest = partition;
            highest = std::max(highest, urgency);
        }
        std::optional<Instant>& since = services.compacting_since;
        if (dirtiest != nullptr) {
            if (!since) since = clock.now();
            // A partition that fails backs off, so it cannot starve the others.
            (void)co_await dirtiest->compact();
            continue;
        }
        since.reset();
        (void)co_await services.stopping.pause_for(clock, services.config.cleaner.backoff);
    }
}

/// Scrubs all partitions once per interval at an even rate. The wall clock selects the first
/// partition, so a node that restarts often still covers all of them.
Task<void> Shard::scrub_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    port::Clock& clock = services.ports.clock;
    const Duration interval = services.config.scrub_interval;
    Instant next = clock.now() + std::min(interval, kScrubDelay);
    while (co_await services.stopping.pause_until(clock, next)) {
        next = clock.now() + interval;
        std::vector<Key> ids;
        std::uint64_t size_bytes = 1;
        for (const PartitionPtr& partition : self.partitions()) {
            ids.push_back({partition->key().topic_id, partition->key().partition});
            size_bytes += partition->status().size_bytes;
        }
        const auto into_interval = static_cast<double>(clock.wall_now().ms % interval.ms());
        const double part = into_interval / static_cast<double>(interval.ms());
        std::ranges::rotate(
            ids, ids.begin() + static_cast<std::ptrdiff_t>(part * static_cast<double>(ids.size())));
        const double seconds_per_byte = interval.seconds() / static_cast<double>(size_bytes);
        for (const Key& id : ids) co_await self.scrub(id, seconds_per_byte);
    }
}

Task<void> Shard::scrub(Key id, double seconds_per_byte) {
    port::Clock& clock = services_->ports.clock;
    Offset next{0};
    // The scrub must not follow a log that keeps growing.
    std::optional<Offset> limit;
    while (!services_->stopping.is_raised()) {
        // The partition may have been removed since the last chunk.
        const PartitionPtr partition = find(id.topic, id.partition);
        if (partition == nullptr) break;
        limit = limit.value_or(partition->log_end_offset());
        std::optional<Scrubbed> piece;
        if (next < *limit) piece = co_await partition->scrub(next);
        const Offset end = piece ? piece->next_offset : Offset(INT64_MAX);
        co_await partition->commit_times().scrub(next, end);
        if (!piece) break;
        next = piece->next_offset;
        services_->metrics.scrubbed_bytes += piece->size_bytes;
        const double pause_s = seconds_per_byte * static_cast<double>(piece->size_bytes);
        (void)co_await services_->stopping.pause_for(
            clock, nanoseconds(static_cast<std::int64_t>(pause_s * 1e9)));
    }
}

/// Evicts old batches when the tail caches exceed their total limit: first from partitions above an
/// even share, then from all.
Task<void> Shard::eviction_loop(Shard& self) {
    const port::Gate::Hold hold = self.loops_.enter();
    ShardServices& services = *self.services_;
    while (!services.stopping.is_raised()) {
        co_await services.tail_grew.wait();
        if (services.stopping.is_raised()) break;
        // Evict to 75% of the limit, so that not every append triggers an eviction.
        const std::size_t target = services.config.tail_bytes / 4 * 3;
        const std::size_t share = target / std::max<std::size_t>(self.partitions_.size(), 1);
        for (const std::size_t each : {share, std::size_t{0}}) {
            if (services.tail_bytes_held <= target) break;
            for (const auto& [id, partition] : self.partitions_) (void)partition->evict_tail(each);
        }
    }
}

ShardMetrics Shard::metrics() const {
    ShardMetrics metrics = services_->metrics;
    metrics.syncs = services_->flusher.syncs();
    metrics.tail_bytes_held = services_->tail_bytes_held;
    metrics.partitions = partitions_.size();
    metrics.damaged_ranges = damaged_ranges();
    metrics.has_wrong_clock = services_->hybrid_clock.is_wall_clock_wrong();
    for (const auto& [id, partition] : partitions_) {
        metrics.segments += partition->status().segment_count;
        if (partition->is_uncleanable()) ++metrics.uncleanable_partitions;
    }
    return metrics;
}

std::uint64_t Shard::damaged_ranges() const {
    std::uint64_t count = 0;
    if (corrupt_ranges() == 0) return count;
    for (const auto& [key, partition] : partitions_) count += partition->damages().size();
    return count;
}

std::uint64_t Shard::corrupt_ranges() const {
    return services_->metrics.corrupt_ranges;
}

Flusher& Shard::flusher() {
    return services_->flusher;
}

HybridClock& Shard::hybrid_clock() {
    return services_->hybrid_clock;
}

Timestamp Shard::wall_now() const {
    return services_->hybrid_clock.wall_now();
}

Timestamp Shard::expiry_now() const {
    return services_->hybrid_clock.expiry_now();
}
Timestamp Shard::plausible_now() const {
    return services_->hybrid_clock.plausible_now();
}

std::string segment_marker_path(const std::string& data_dir, const PartitionKey& key) {
    return data_dir + "/last-segments/" + hex(key.topic_id.high, 16) + hex(key.topic_id.low, 16) +
           "-" + std::to_string(key.partition.value);
}

std::string partition_dir(const std::string& data_dir, const PartitionKey& key) {
    return data_dir + "/topics/" + key.topic + "/" + std::to_string(key.partition.value) + "-" +
           hex(key.topic_id.high >> 32, 8);
}

}  // namespace dlog::partition
