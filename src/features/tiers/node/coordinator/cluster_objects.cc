#include "tiers/node/coordinator/cluster_objects.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "control/catalog_calls.h"
#include "metadata/settings/tiering.h"
#include "node/core.h"
#include "port/entropy.h"
#include "tiers/node/coordinator/list_objects.h"
#include "tiers/node/coordinator/segment_lists.h"

namespace dlog::tiercoordinator {

using port::Task;

namespace {

constexpr Duration kPinMetadataTimeout = seconds(3);

std::string nodes_prefix(const std::string& cluster_id) {
    return "clusters/" + cluster_id + "/nodes/";
}

/// It is among the registrations, so that one listing finds both.
std::string conflict_name(const std::string& cluster_id) {
    return nodes_prefix(cluster_id) + "conflict";
}

std::string purges_prefix(const std::string& cluster_id) {
    return "clusters/" + cluster_id + "/purged/";
}

std::string_view folder_of(std::string_view name) {
    return name.substr(0, name.rfind('/') + 1);
}

/// True for a segment, page or manifest from before the purge. The time protects the objects of a
/// list that `__tiers` has lost, whose claims begin again.
bool precedes_purge(const std::string& name, const tiers::ManifestVersion& purge) {
    if (const auto id = tiers::parse_object_name(name))
        return id->claim <= purge.claim && id->created.ms <= purge.sequence;
    const auto version = tiers::parse_manifest_name(folder_of(name), name);
    return version && version->claim <= purge.claim && version->sequence <= purge.sequence;
}

/// True for a segment that was created after the purge.
bool follows_purge(const std::string& name, const tiers::ManifestVersion& purge) {
    const auto id = tiers::parse_object_name(name);
    return id && id->created.ms > purge.sequence;
}

/// Deletes this cluster's pins on the segments that have expired here, or whose topic is gone.
Task<Result<void>> release_pins(node::Core* core, SegmentLists* lists, objects::Store* store) {
    const std::string cluster_id = core->view->state().cluster_id();
    DLOG_CO_TRY_ASSIGN(auto pins, from_store(co_await store->list(std::string(kPinsPrefix))));
    bool is_source = false;
    std::erase_if(pins, [&](const objects::Entry& pin) {
        if (pin.name.ends_with('.' + cluster_id)) return false;
        is_source |= pin.name.starts_with(std::string(kPinsPrefix) + cluster_id + '/');
        return true;
    });
    // A cluster that was recovered from this one also refers to the segments of earlier sources.
    if (pins.empty() || is_source) co_return {};
    // A pin is written after its topic is created, so current metadata has that topic.
    const Instant deadline = core->ports.clock.now() + kPinMetadataTimeout;
    if (!co_await control::catch_up_with_controller(core, deadline)) co_return {};
    std::map<std::string, std::vector<TopicId>> by_source;
    core->view->visit_changes(nullptr, [&](const auto* /*before*/, const auto* topic) {
        if (!topic->log_config.tier.has_source) return;
        by_source[metadata::tiering_of(topic->topic->configs, {}).source].push_back(
            topic->topic->id);
    });
    for (const objects::Entry& pin : pins) {
        const std::vector<std::string_view> path = split_at(pin.name, '/');
        PartitionId partition;
        Offset end;
        if (path.size() != 5 || !parse_into(path[3], partition.value) || partition.value < 0 ||
            !parse_into(path[4].substr(0, path[4].find('.')), end.value)) {
            continue;
        }
        const auto& topics = by_source[std::string(path[1]) + '/' + std::string(path[2])];
        // An unclean recovery of the metadata may have lost the topic.
        bool is_needed = topics.empty() && core->shared.dir.meta.rescue.count > 0;
        for (const TopicId topic : topics) {
            DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await lists->get({topic, partition}));
            is_needed = is_needed || list->start < end || list->needs_manifest();
        }
        if (!is_needed) DLOG_CO_TRY(from_store(co_await store->remove(pin.name)));
    }
    co_return {};
}

}  // namespace

std::string conflict_text(const objects::Store& store, const std::string& name) {
    return name + " in " + store.location() +
           " shows that a copy of this cluster has used the same store, or that __tiers has lost "
           "records; objects that may be needed are not deleted; stop the copy, and then delete "
           "that object";
}

Task<objects::Result<void>> write_conflict(objects::Store* store, std::string cluster_id,
                                           std::string reason) {
    co_return co_await store->put(conflict_name(cluster_id),
                                  Buffer::copy_of(as_bytes(reason + '\n')));
}

Task<objects::Result<void>> check_no_conflict(objects::Store* store, std::string cluster_id) {
    const std::string name = conflict_name(cluster_id);
    DLOG_CO_TRY_ASSIGN(const auto found, co_await store->list(name));
    if (found.empty()) co_return {};
    co_return unexpected(objects::Error{objects::Fault::kExists, conflict_text(*store, name), ""});
}

Task<objects::Result<std::string>> register_node(node::Core* core, objects::Store* store,
                                                 std::optional<tiers::ManifestVersion>* own) {
    const std::string cluster_id = core->view->state().cluster_id();
    const std::string node = std::to_string(core->config.node_id.value);
    const std::string prefix = nodes_prefix(cluster_id) + node + '/';
    DLOG_CO_TRY_ASSIGN(const auto entries, co_await store->list(nodes_prefix(cluster_id)));
    bool has_conflict = false;
    std::vector<tiers::ManifestVersion> versions;
    for (const objects::Entry& entry : entries) {
        has_conflict = has_conflict || entry.name == conflict_name(cluster_id);
        if (const auto one = tiers::parse_manifest_name(prefix, entry.name))
            versions.push_back(*one);
    }
    const auto newest = versions.empty() ? tiers::ManifestVersion() : std::ranges::max(versions);
    if (*own && newest > **own) {
        DLOG_CO_TRY(co_await write_conflict(store, cluster_id,
                                            "Two processes were running as node " + node + '.'));
        has_conflict = true;
        own->reset();
    }
    if (!*own) {
        // The time also puts this version after a write of an earlier process that arrives late.
        const std::int64_t next = std::min(newest.sequence, INT64_MAX - 1) + 1;
        *own = {{}, std::max(next, core->shard.wall_now().ms), core->ports.entropy.next()};
    }
    if (std::erase(versions, **own) == 0) {
        DLOG_CO_TRY(co_await store->put(tiers::manifest_name(prefix, **own), Buffer()));
        (void)co_await store->remove_unfinished(prefix);
    }
    for (const tiers::ManifestVersion& older : versions) {
        DLOG_CO_TRY(co_await store->remove(tiers::manifest_name(prefix, older)));
    }
    co_return has_conflict ? conflict_text(*store, conflict_name(cluster_id)) : std::string();
}

Task<objects::Result<void>> note_purge(objects::Store* store, tiers::Owner owner,
                                       tiers::ClaimId claim, Timestamp now) {
    const std::string prefix = purges_prefix(owner.cluster_id) +
                               tiers::object_prefix(owner).substr(owner.cluster_id.size() + 1);
    // An earlier attempt may have been interrupted.
    (void)co_await store->remove_unfinished(prefix);
    co_return co_await store->put(tiers::manifest_name(prefix, {claim, now.ms, 0}), Buffer());
}

Task<Result<void>> SegmentLists::sweep() {
    DLOG_CO_TRY(check_store());
    const std::string cluster_id = core_.view->state().cluster_id();
    DLOG_CO_TRY(from_store(co_await check_no_conflict(store_, cluster_id)));
    const std::string prefix = purges_prefix(cluster_id);
    DLOG_CO_TRY_ASSIGN(const auto purges, from_store(co_await store_->list(prefix)));
    const std::int64_t newest_ms = core_.shard.expiry_now().ms - settings().orphan_age.ms();
    for (const objects::Entry& note : purges) {
        const std::string_view folder = folder_of(note.name);
        const auto purge = tiers::parse_manifest_name(folder, note.name);
        if (!purge || purge->sequence > newest_ms) continue;
        const std::string partition = cluster_id + '/' + std::string(folder.substr(prefix.size()));
        DLOG_CO_TRY_ASSIGN(auto entries, from_store(co_await store_->list(partition)));
        // A manifest's name has no time, so it may belong to a later list with a repeated claim.
        const bool is_in_use = std::ranges::any_of(
            entries, [&](const objects::Entry& one) { return follows_purge(one.name, *purge); });
        std::vector<std::string> names;
        for (objects::Entry& entry : entries) {
            if (is_in_use && entry.name.starts_with(partition + "manifests/")) continue;
            if (precedes_purge(entry.name, *purge)) names.push_back(std::move(entry.name));
        }
        // The note stays until nothing is left, because pinned segments are not deleted yet.
        if (names.empty()) names.push_back(note.name);
        DLOG_CO_TRY(co_await remove(std::move(names)));
    }
    co_return co_await release_pins(&core_, this, store_);
}

}  // namespace dlog::tiercoordinator
