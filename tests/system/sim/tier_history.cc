#include "tier_history.h"

#include <algorithm>
#include <tuple>

#include "batches.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "port/entropy.h"
#include "tiers/manifest.h"
#include "tiers/node/coordinator/segment_lists.h"

namespace dlog::simtest {

using partition::Partition;
using partition::PartitionPtr;
using port::Task;

namespace {

tiers::PartitionKey list_key(const Partition& partition) {
    return {partition.key().topic_id, partition.key().partition};
}

bool is_serving_leader(const Partition& partition) {
    const partition::Leadership& leadership = partition.leadership();
    return leadership.is_here && leadership.knows_committed && partition.may_serve_reads();
}

auto pause_watcher(node::Core& core, Random& random, std::int64_t ms_max) {
    return core.stopping.pause_for(core.ports.clock, milliseconds(random.between(10, ms_max)));
}

}  // namespace

TierHistory::TierHistory(History& history, broker::testing::MemoryStore& store, Duration skew_max)
    : history_(history), store_(store), skew_max_(skew_max) {
    store.on_remove = std::bind_front(&TierHistory::note_removal, this);
    store.on_overwrite = [this](const std::string& name) {
        if (tiers::parse_object_name(name)) history_.fail("an object was written twice: " + name);
    };
}

TierHistory::Watched* TierHistory::watched(const Partition& partition) {
    const partition::PartitionKey& key = partition.key();
    if (partition.is_closed() || key.topic.starts_with("__") || key.topic == kDeletedTopic) {
        return nullptr;
    }
    auto found = partitions_.find(list_key(partition));
    if (found == partitions_.end()) {
        const std::string name = key.topic + "-" + std::to_string(key.partition.value);
        Watched one{.name = name, .twin = {history_, name}};
        one.is_compacted = partition.config().compacts;
        found = partitions_.emplace(list_key(partition), std::move(one)).first;
    }
    return &found->second;
}

PlainTwin::RemoteChecks TierHistory::remote_checks(const std::string& name) const {
    PlainTwin::RemoteChecks sum;
    for (const auto& [key, one] : partitions_) {
        if (!name.empty() && one.name != name) continue;
        sum.reads += one.twin.remote_checks.reads;
        sum.timestamps += one.twin.remote_checks.timestamps;
        sum.cuts += one.twin.remote_checks.cuts;
    }
    return sum;
}

// --- Replicas

Task<void> TierHistory::watch_tails(node::Core* core) {
    if (core->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core->work.enter();
    Random random(core->ports.entropy.next());
    auto& ends = log_ends_[{core->config.node_id, core->id()}];
    while (co_await pause_watcher(*core, random, 60)) {
        std::map<tiers::PartitionKey, Offset> new_ends;
        for (const PartitionPtr& partition : core->shard.partitions()) {
            Watched* const one = watched(*partition);
            if (one == nullptr) continue;
            const Offset end = std::max(ends[list_key(*partition)], partition->log_start_offset());
            if (partition->local_log_start_offset() > end) ++installs_;
            new_ends[list_key(*partition)] = partition->log_end_offset();
            // Under write.caching committed records can be lost, so the twin gets only listed ones.
            if (!one->is_compacted && !partition->config().write_caching) {
                co_await one->twin.follow(partition);
            }
            check_start(*one, *partition, core->ports.clock.wall_now());
        }
        ends = std::move(new_ends);
    }
}

void TierHistory::check_start(Watched& one, const Partition& partition, Timestamp now) {
    if (partition.is_closed()) return;
    const Offset start = partition.log_start_offset();
    one.highest_start = std::max(one.highest_start, start);
    if (is_serving_leader(partition)) {
        one.leader_start = start;
        one.leader_end = partition.high_watermark();
    }
    if (is_serving_leader(partition) && start < one.removed_to) {
        history_.fail(one.name + ": the leader's log starts at " + std::to_string(start.value) +
                      ", but segments up to " + std::to_string(one.removed_to.value) +
                      " are unlisted or deleted");
    }
    if (!one.is_compacted && partition.commit_times().compacted_end() > Offset{0})
        history_.fail(one.name + " was never compacted, but a replica says so");
    if (one.is_compacted || partition.config().write_caching) return;
    now.ms += skew_max_.ms();
    one.twin.check_start(partition, deleted_to[one.name], now);
}

Task<void> TierHistory::watch_lookups(node::Core* core) {
    if (core->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core->work.enter();
    Random random(core->ports.entropy.next());
    while (co_await pause_watcher(*core, random, 150)) {
        for (const PartitionPtr& partition : core->shard.partitions()) {
            Watched* const one = watched(*partition);
            if (one == nullptr || one->is_compacted || core->stopping.is_raised()) continue;
            if (partition->config().write_caching) {
                // A follower may still have records that the others have lost.
                if (is_serving_leader(*partition))
                    co_await one->twin.check_read(partition, &random);
            } else if (random.chance(1, 3)) {
                co_await one->twin.check_read(partition, &random);
            } else {
                co_await one->twin.check_lookup(partition, &core->ports.clock, &random);
            }
        }
    }
}

// --- Lists

Task<void> TierHistory::watch_lists(node::Core* core) {
    if (core->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core->work.enter();
    Random random(core->ports.entropy.next());
    while (co_await pause_watcher(*core, random, 400)) {
        for (const PartitionPtr& partition : core->shard.partitions()) {
            Watched* const one = watched(*partition);
            if (one == nullptr || !partition->config().tier.is_enabled) continue;
            if (!core->stopping.is_raised()) co_await check_list(core, partition, one);
        }
    }
}

Task<void> TierHistory::check_list(node::Core* core, PartitionPtr partition, Watched* one) {
    const tiers::PartitionKey key = list_key(*partition);
    one->owner = {core->shared.dir.meta.cluster_id, key.topic, key.partition};
    const Offset local_start = partition->local_log_start_offset();
    const bool has_dropped =
        local_start > std::max(partition->log_start_offset(), one->highest_start);
    const std::uint64_t removals = removals_;
    const std::int64_t sequence = one->list.sequence;
    const auto list = co_await core->part<tiercoordinator::SegmentLists>().get(key);
    if (!list) co_return;
    if ((*list)->sequence < sequence) history_.fail(one->name + ": the list has gone back");
    if (has_dropped && (one->is_compacted || (*list)->end < local_start)) {
        history_.fail(one->name + ": a replica has dropped the records below " +
                      std::to_string(local_start.value) + ", and the list ends at " +
                      std::to_string((*list)->end.value));
    }
    note_list(*one, **list, removals);
    if (!partition->config().write_caching) co_return;
    for (const tiers::RemoteSegment& segment : one->segments) {
        const auto found = store_.objects.find(tiers::log_object_name(segment.id));
        if (found == store_.objects.end()) continue;
        one->twin.skip_to(segment.start());
        if (segment.end > one->twin.end()) one->twin.append(as_bytes(found->second));
    }
}

const std::string* TierHistory::find_listed(const std::string& name, std::uint64_t removals) {
    const auto found = store_.objects.find(name);
    if (found != store_.objects.end()) return &found->second;
    if (removal_order_[name] <= removals) history_.fail("a listed object is missing: " + name);
    return nullptr;
}

void TierHistory::note_list(Watched& one, const tiers::SegmentList& list, std::uint64_t removals) {
    if (list == one.list) return;
    one.removed_to = std::max(one.removed_to, list.start);
    std::vector<tiers::RemoteSegment> segments;
    for (const tiers::ListPage& page : list.pages) {
        const std::string* bytes = find_listed(tiers::page_object_name(one.owner, page), removals);
        if (bytes == nullptr) return;
        const auto entries = tiers::decode_page(page, as_bytes(*bytes));
        if (!entries) return history_.fail(one.name + ": a listed page is invalid");
        segments.insert(segments.end(), entries->begin(), entries->end());
    }
    segments.insert(segments.end(), list.recent.begin(), list.recent.end());
    for (const tiers::RemoteSegment& segment : segments) {
        for (const auto& name :
             {tiers::log_object_name(segment.id), tiers::index_object_name(segment.id)}) {
            find_listed(name, removals);
            listed_ends_[name] = segment.end;
        }
    }
    if (list.sequence < one.list.sequence) return;
    one.list = list;
    one.segments = std::move(segments);
}

// --- The store

void TierHistory::note_removal(const std::string& name) {
    removal_order_[name] = ++removals_;
    const auto listed = listed_ends_.find(name);
    if (listed == listed_ends_.end()) return;
    const tiers::SegmentId id = *tiers::parse_object_name(name);
    Watched& one = partitions_.at({id.owner.topic_id, id.owner.partition});
    // Compacted and damaged segments are replaced without a change of the start.
    if (one.is_compacted || has_replacement(id, listed->second)) return;
    one.removed_to = std::max(one.removed_to, listed->second);
}

bool TierHistory::has_replacement(const tiers::SegmentId& id, Offset end) const {
    const std::string prefix = tiers::object_prefix(id.owner);
    for (auto at = store_.objects.lower_bound(prefix);
         at != store_.objects.end() && at->first.starts_with(prefix); ++at) {
        const auto other = tiers::parse_object_name(at->first);
        if (!other || other->start >= end) continue;
        if (std::tie(other->claim, other->created) > std::tie(id.claim, id.created)) return true;
    }
    return false;
}

/// Returns the name of a manifest that has the current list, or an empty string.
std::string TierHistory::find_manifest(const Watched& one) const {
    const std::string prefix = tiers::partition_manifest_prefix(one.owner);
    for (auto at = store_.objects.lower_bound(prefix);
         at != store_.objects.end() && at->first.starts_with(prefix); ++at) {
        const auto manifest = tiers::decode_partition_manifest(at->first, as_bytes(at->second));
        if (manifest && manifest->list.start == one.list.start &&
            manifest->list.pages == one.list.pages && manifest->list.recent == one.list.recent) {
            return at->first;
        }
    }
    return {};
}

std::string TierHistory::find_store_difference() const {
    std::set<std::string> wanted;
    for (const auto& [key, one] : partitions_) {
        if (one.owner.cluster_id.empty()) continue;
        // Other logs show a finished upload by deleting local segments. A compacted one keeps them.
        if (one.is_compacted && one.list.end < one.leader_end)
            return one.name + ": the tail is not uploaded";
        if (one.list.start < one.leader_start) return one.name + ": the list is not trimmed";
        for (const tiers::RemoteSegment& segment : one.segments) {
            if (segment.end <= one.list.start) return one.name + ": an expired segment is listed";
            wanted.insert(tiers::log_object_name(segment.id));
            wanted.insert(tiers::index_object_name(segment.id));
        }
        for (const tiers::ListPage& page : one.list.pages) {
            wanted.insert(tiers::page_object_name(one.owner, page));
        }
        const std::string manifest = find_manifest(one);
        if (manifest.empty()) return one.name + ": no manifest has the current list";
        wanted.insert(manifest);
        const std::string prefix = tiers::topic_manifest_prefix(one.owner.cluster_id, key.topic);
        const auto topic = store_.objects.lower_bound(prefix);
        if (topic == store_.objects.end() || !topic->first.starts_with(prefix)) {
            return one.name + ": the topic has no manifest";
        }
        wanted.insert(topic->first);
    }
    for (const auto& [name, bytes] : store_.objects) {
        if (name.contains("/nodes/") && !name.ends_with("/conflict")) continue;
        if (wanted.erase(name) == 0) return "an unlisted object remains: " + name;
    }
    if (!wanted.empty()) return "a listed object is missing: " + *wanted.begin();
    if (store_.unfinished.empty()) return {};
    return "an unfinished upload remains: " + store_.unfinished.begin()->second;
}

void TierHistory::check_remote_copy(const std::string& name, LogId log) {
    for (const auto& [key, one] : partitions_) {
        if (one.name != name || one.segments.empty()) continue;
        History::Reading reading = history_.begin_reading(log);
        reading.is_of_one_copy = true;
        reading.log_start_offset = one.list.start.value;
        reading.end_offset = one.list.end.value;
        for (const tiers::RemoteSegment& segment : one.segments) {
            const std::string& bytes = store_.objects.at(tiers::log_object_name(segment.id));
            const Offset from = std::max(segment.start(), one.list.start);
            note_batches(history_, log, as_bytes(bytes), from.value, &reading);
        }
        history_.check_reading(log, reading);
    }
}

}  // namespace dlog::simtest
