#include "control/metadata_install.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "control/cluster_side.h"
#include "control/orphan_files.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "partition/hybrid_clock.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/run_all.h"

namespace dlog::control {

namespace {

/// The maximum number of partitions that one core opens concurrently.
constexpr std::size_t kOpensAtOnce = 64;
/// A removal that takes longer must not delay later changes: the node would lose its lease.
constexpr Duration kRemovalWaitMax = seconds(1);

struct Place {
    const node::TopicView* topic = nullptr;
    std::int32_t partition = 0;
};

/// The changes for one core.
struct Changes {
    std::vector<Place> opened;
    std::vector<Place> removed;
    std::vector<Place> left;  ///< Partitions that were reassigned to other nodes.
    std::vector<Place> reconfigured;
    std::vector<Place> truncated;
};

/// The partitions that one core is opening; lives on that core while its workers run.
struct Opening {
    node::Core& core;
    std::span<const Place> places;
    std::size_t next = 0;
    port::Gate workers;
};

port::Task<void> open_some(Opening* opening) {
    const port::Gate::Hold hold = opening->workers.enter();
    node::Core& core = opening->core;
    while (opening->next < opening->places.size()) {
        const Place place = opening->places[opening->next++];
        const metadata::TopicState& topic = *place.topic->topic;
        if (core.cluster_side != nullptr) {
            co_await core.cluster_side->keeper().open(topic.id, place.partition, place.topic);
            continue;
        }
        partition::PartitionKey key{.topic = place.topic->first_name(),
                                    .topic_id = topic.id,
                                    .partition = PartitionId(place.partition)};
        const auto opened = co_await core.shard.open(std::move(key), place.topic->log_config,
                                                     core.shared.dir.meta.epoch);
        if (opened) continue;
        core.ports.log.error("cannot open a partition; it is offline until it can be opened",
                             {{"topic", topic.name},
                              {"partition", place.partition},
                              {"error", partition::error_name(opened.error())}});
    }
}

port::Task<void> open_partitions(node::Core& core, std::span<const Place> places) {
    if (places.empty()) co_return;
    Opening opening{.core = core, .places = places};
    const std::size_t workers = std::min(places.size(), kOpensAtOnce);
    for (std::size_t i = 0; i < workers; ++i) core.ports.spawn.spawn(open_some(&opening));
    while (opening.workers.held() > 0) co_await opening.workers.left().wait();
}

port::Task<void> remove_partitions(node::Core& core, std::span<const Place> places) {
    for (const Place& place : places) {
        const metadata::TopicState& topic = *place.topic->topic;
        const PartitionId partition(place.partition);
        const auto removed =
            core.cluster_side == nullptr
                ? co_await core.shard.remove(topic.id, partition)
                : co_await core.cluster_side->keeper().remove(topic.id, place.partition);
        if (removed) continue;
        core.ports.log.error("cannot remove all files of a deleted partition",
                             {{"topic", topic.name},
                              {"partition", place.partition},
                              {"error", partition::error_name(removed.error())}});
    }
}

void add_place(std::vector<Changes>& cores, std::vector<Place> Changes::* list,
               const node::TopicView& topic, std::int32_t partition) {
    (cores[topic.owner(partition).value].*list).push_back({&topic, partition});
}

/// `before` is the topic in the previous metadata snapshot, or null for a new topic.
void compare(const node::TopicView* before, const node::TopicView& topic,
             std::vector<Changes>& cores) {
    const std::int32_t known = before == nullptr ? 0 : before->partition_count();
    const bool has_other_config = before != nullptr && before->log_config != topic.log_config;
    for (std::int32_t partition = 0; partition < topic.partition_count(); ++partition) {
        const bool was_here = partition < known && before->is_held(partition);
        if (was_here && before->topic->catalog.current.start_offset(partition) !=
                            topic.topic->catalog.current.start_offset(partition)) {
            add_place(cores, &Changes::truncated, topic, partition);
        }
        if (!topic.is_held(partition)) {
            if (was_here) add_place(cores, &Changes::left, topic, partition);
        } else if (!was_here ||
                   before->partition(partition).rescue.id != topic.partition(partition).rescue.id) {
            add_place(cores, &Changes::opened, topic, partition);
        } else if (has_other_config) {
            add_place(cores, &Changes::reconfigured, topic, partition);
        }
    }
}

/// The difference between two consecutive metadata snapshots.
struct Difference {
    std::vector<Changes> cores;
    std::vector<coordination::DeletedTopic> deleted_topics = {};
    std::vector<std::string> deleted_directories = {};
};

Difference compare(const node::MetadataSnapshot* old, const node::MetadataSnapshot& next,
                   std::size_t core_count) {
    Difference difference{.cores = std::vector<Changes>(core_count)};
    std::vector<Changes>& cores = difference.cores;
    next.visit_changes(old, [&](const node::TopicView* before, const node::TopicView* after) {
        if (before != nullptr && (after == nullptr || after->topic->name != before->topic->name)) {
            difference.deleted_topics.push_back({.name = before->topic->name,
                                                 .id = before->topic->id,
                                                 .is_renamed = after != nullptr});
        }
        if (after != nullptr) return compare(before, *after, cores);
        difference.deleted_directories.push_back(before->first_name());
        for (std::int32_t partition = 0; partition < before->partition_count(); ++partition) {
            if (before->is_held(partition)) add_place(cores, &Changes::removed, *before, partition);
        }
    });
    return difference;
}

/// Opens one core's new partitions. Runs concurrently for several cores.
port::Task<void> open_on(node::Core* home, node::Core* owner, const Changes* changes,
                         port::Gate* gate) {
    const port::Gate::Hold hold = gate->enter();
    // The metadata log has raised this clock above the controller's. A SERIALIZABLE commit that did
    // not know of a partition relies on its writes being later (unchanged_topics.cc).
    const HybridTime added_at = home->shard.hybrid_clock().last();
    co_await node::on(home, owner, [changes, added_at](node::Core& there) {
        if (added_at > HybridTime{}) there.shard.hybrid_clock().observe(added_at);
        return open_partitions(there, changes->opened);
    });
}

/// Switches this core to the metadata snapshot `next`.
void switch_to(node::Core& core, const Changes& changes, node::MetadataPtr next,
               const std::vector<coordination::DeletedTopic>& deleted_topics) {
    core.view = std::move(next);
    for (const Place& place : changes.reconfigured) {
        core.shard.set_config(place.topic->topic->id, PartitionId(place.partition),
                              place.topic->log_config);
    }
    for (const Place& place : changes.truncated) {
        const auto log = core.shard.find(place.topic->topic->id, PartitionId(place.partition));
        if (log == nullptr) continue;
        // The visible log start has moved (node/log_start.h).
        log->bounds().notify_all();
        log->progress().notify_all();
    }
    for (const auto& part : core.parts.all()) part->view_changed(deleted_topics);
    if (core.cluster_side != nullptr) core.cluster_side->keeper().view_changed();
}

/// Removes the replicas that the metadata snapshot no longer assigns to this core. A later snapshot
/// may assign a moved one again, so all of those begin to close before this first suspends.
port::Task<void> clear_away(node::Core& core, const Changes* changes) {
    std::vector<port::Task<void>> tasks;
    for (const Place& place : changes->left)
        tasks.push_back(core.cluster_side->keeper().leave(place.topic->topic->id, place.partition));
    tasks.push_back(remove_partitions(core, changes->removed));
    co_await port::run_all(&core.ports.spawn, std::move(tasks));
}

port::Task<void> clear_away_on(node::Core* home, node::Core* owner, const Changes* changes) {
    co_await node::on(home, owner,
                      [changes](node::Core& there) { return clear_away(there, changes); });
}

struct Installation {
    node::MetadataPtr old;
    node::MetadataPtr next;
    Difference difference;  ///< Points into both snapshots.
    port::Gate removing = {};
};

port::Task<void> remove_files(node::Core* home, std::shared_ptr<Installation> installation,
                              port::Gate::Hold /*background*/) {
    const port::Gate::Hold hold = installation->removing.enter();
    const Difference& difference = installation->difference;
    std::vector<port::Task<void>> tasks;
    for (node::Core* const core : home->shared.cores) {
        const Changes& changes = difference.cores[core->id().value];
        if (changes.removed.empty() && changes.left.empty()) continue;
        tasks.push_back(clear_away_on(home, core, &changes));
    }
    co_await port::run_all(&home->ports.spawn, std::move(tasks));
    for (const std::string& name : difference.deleted_directories) {
        // A new topic of that name may be about to create a partition's directory in it.
        if (home->view != nullptr && home->view->find(name) != nullptr) continue;
        co_await remove_topic_dir(home->ports, home->config.data_dir, name);
    }
}

}  // namespace

port::Task<void> install_metadata(node::Core& controller_core, node::MetadataPtr old,
                                  node::MetadataPtr next, std::function<void()> on_switched,
                                  port::Gate* background) {
    const std::vector<node::Core*>& cores = controller_core.shared.cores;
    const auto installation =
        std::make_shared<Installation>(old, next, compare(old.get(), *next, cores.size()));
    const auto& [changes, deleted, directories] = installation->difference;
    port::Gate opening;
    for (std::size_t i = 0; i < cores.size(); ++i) {
        if (changes[i].opened.empty()) continue;
        controller_core.ports.spawn.spawn(
            open_on(&controller_core, cores[i], &changes[i], &opening));
    }
    while (opening.held() > 0) co_await opening.left().wait();
    for (std::size_t i = 0; i < cores.size(); ++i) {
        co_await node::on(&controller_core, cores[i],
                          [&](node::Core& core) { switch_to(core, changes[i], next, deleted); });
    }
    on_switched();
    // Remove files only after all cores have switched. Removal waits for the disk, and other cores
    // would serve deleted topics in the meantime.
    const port::Ports& ports = controller_core.ports;
    ports.spawn.spawn(remove_files(&controller_core, installation, background->enter()));
    const Instant deadline =
        controller_core.shared.cluster == nullptr ? kNever : ports.clock.now() + kRemovalWaitMax;
    while (installation->removing.held() > 0 &&
           co_await installation->removing.left().wait_until(ports.clock, deadline)) {
    }
}

}  // namespace dlog::control
