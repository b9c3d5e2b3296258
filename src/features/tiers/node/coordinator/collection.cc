/// The methods of SegmentLists that write manifests and delete objects.
#include <algorithm>
#include <set>
#include <tuple>

#include "base/log.h"
#include "base/result.h"
#include "control/catalog_calls.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "port/entropy.h"
#include "port/run_all.h"
#include "tiers/node/coordinator/cluster_objects.h"
#include "tiers/node/coordinator/coordinators.h"
#include "tiers/node/coordinator/list_objects.h"
#include "tiers/node/coordinator/segment_lists.h"

namespace dlog::tiercoordinator {

using port::Task;
using tiers::ListFault;
using tiers::ListOperation;

namespace {

constexpr Duration kMetadataTimeout = seconds(3);
constexpr std::size_t kConcurrentRemovals = 16;

tiers::TopicManifest describe_topic(const node::MetadataSnapshot& view,
                                    const metadata::TopicState& topic) {
    const metadata::Definition& definition = topic.catalog.current;
    tiers::TopicManifest manifest{
        .id = topic.id,
        .name = topic.catalog.is_hidden() ? definition.name : topic.name,
        .first_name = topic.catalog.first_name,
        .owner = definition.owner,
        .created_at = topic.catalog.created_at,
        .visibility = std::to_underlying(definition.visibility),
        .partition_count = static_cast<std::int32_t>(topic.partitions.size()),
        .replication_factor = static_cast<std::int32_t>(topic.partitions.at(0).wanted().size()),
        .start_offsets = definition.start_offsets,
        .settings = topic.spec().settings()};
    for (const metadata::TopicConfigDefinition& setting : metadata::topic_config_table()) {
        auto described = metadata::describe_topic_config(setting, topic.spec(), view.broker());
        if (described.source != metadata::ConfigSource::kTopic &&
            described.source != metadata::ConfigSource::kDefault) {
            manifest.inherited.emplace(setting.definition.name, std::move(described.value));
        }
    }
    return manifest;
}

Task<void> remove_object(objects::Store* store, std::string name, Result<void>* outcome) {
    auto removed = from_store(co_await store->remove(std::move(name)));
    if (!removed) *outcome = std::move(removed);
}

/// Returns the pages that an orphan search must keep.
std::set<std::string> pages_in_use(const tiers::Owner& owner, const tiers::SegmentList& list) {
    std::set<std::string> names;
    for (const tiers::ListPage& page : list.pages)
        names.insert(tiers::page_object_name(owner, page));
    for (const tiers::Unlisted& unlisted : list.unlisted) {
        if (unlisted.page) names.insert(tiers::page_object_name(owner, *unlisted.page));
    }
    return names;
}

/// True if the segment may be unlisted and waiting for its delay, which `collect` observes.
bool may_await_deletion(const tiers::SegmentList& list, const tiers::SegmentId& id) {
    return std::ranges::any_of(list.unlisted, [&](const tiers::Unlisted& one) {
        return one.segment ? one.segment->id == id
                           : id.start >= one.page->extent.start && id.start < one.page->extent.end;
    });
}

Error clone_error(const objects::Store& store, const std::string& name) {
    return {ListFault::kConflict, conflict_text(store, name)};
}

/// Fails if the store has a manifest that no earlier state of `list` can have had. Segments that
/// were unlisted since the last recorded manifest are still in `unlisted`, so none is unknown.
Task<Result<void>> check_same_history(SegmentLists* lists, objects::Store* store,
                                      tiers::Owner owner, ListPtr list) {
    DLOG_CO_TRY_ASSIGN(const auto newest,
                       from_store(co_await read_partition_manifest(store, owner)));
    if (!newest.manifest || newest.version.sequence <= list->manifest_sequence ||
        newest.version.sequence > list->sequence || newest.manifest->list.recent.empty())
        co_return {};
    const tiers::SegmentId last = newest.manifest->list.recent.back().id;
    bool is_known = last.owner != owner || may_await_deletion(*list, last);
    if (!is_known) {
        const Visitor find = [&](const tiers::Extent&, const tiers::RemoteSegment* segment) {
            if (segment == nullptr) return Visit::kOpen;
            is_known = segment->id == last;
            return Visit::kStop;
        };
        DLOG_CO_TRY(co_await lists->visit(list, last.start, find));
    }
    if (is_known) co_return {};
    co_return unexpected(clone_error(*store, newest.name));
}

}  // namespace

/// The names belong to one partition. Pinned segments stay, and become orphans.
Task<Result<void>> SegmentLists::remove(std::vector<std::string> names) {
    std::optional<tiers::SegmentId> segment;
    for (std::size_t i = 0; i < names.size() && !segment; ++i) {
        segment = tiers::parse_object_name(names[i]);
    }
    if (segment) {
        DLOG_CO_TRY(check_store());
        DLOG_CO_TRY_ASSIGN(const Offset pinned,
                           from_store(co_await read_pinned_end(store_, segment->owner)));
        const std::size_t kept = std::erase_if(names, [pinned](const std::string& name) {
            const auto id = tiers::parse_object_name(name);
            return id && id->start < pinned;
        });
        if (kept > 0) {
            core_.ports.log.warn(
                "kept expired objects that dlog tier recover has pinned; delete the pin if the "
                "recovered cluster no longer exists",
                {{"pin", std::string(kPinsPrefix) + tiers::object_prefix(segment->owner)},
                 {"objects", kept}});
        }
    }
    Result<void> outcome;
    for (std::size_t next = 0; next < names.size() && outcome;) {
        DLOG_CO_TRY(check_store());
        std::vector<Task<void>> removals;
        while (next < names.size() && removals.size() < kConcurrentRemovals) {
            removals.push_back(remove_object(store_, std::move(names[next++]), &outcome));
        }
        co_await port::run_all(&core_.ports.spawn, std::move(removals));
    }
    co_return outcome;
}

/// `listed` was read before the write, so two writers never remove each other's manifests.
Task<Result<void>> SegmentLists::supersede(std::string prefix, tiers::ManifestVersion version,
                                           std::string contents, Versions listed) {
    DLOG_CO_TRY(from_store(co_await store_->put(tiers::manifest_name(prefix, version),
                                                Buffer::copy_of(as_bytes(contents)))));
    std::vector<std::string> older;
    for (const tiers::ManifestVersion& one : listed) {
        if (std::tie(one.claim, one.sequence) <= std::tie(version.claim, version.sequence)) {
            older.push_back(tiers::manifest_name(prefix, one));
        }
    }
    co_return co_await remove(std::move(older));
}

Task<Result<bool>> SegmentLists::check_history(ListPtr list, Offset start) {
    DLOG_CO_TRY(check_store());
    const std::string prefix = tiers::partition_manifest_prefix(owner_of(list->key));
    DLOG_CO_TRY_ASSIGN(Versions versions, from_store(co_await list_versions(store_, prefix)));
    co_return co_await check_history(std::move(list), start, std::move(versions));
}

Task<Result<bool>> SegmentLists::check_history(ListPtr list, Offset start, Versions versions) {
    const tiers::Owner owner = owner_of(list->key);
    if (!newer_manifest_error(*store_, owner, *list, versions).empty()) {
        // The list may have changed since it was read.
        DLOG_CO_TRY_ASSIGN(list, co_await get(list->key));
    }
    // A conflict makes the leader stop changing the list, which would otherwise catch up.
    Result<void> checked;
    if (auto error = newer_manifest_error(*store_, owner, *list, versions); !error.empty()) {
        checked = unexpected(Error{ListFault::kConflict, std::move(error)});
    } else if (!versions.empty() && versions.front().sequence > list->manifest_sequence) {
        checked = co_await check_same_history(this, store_, owner, list);
    }
    if (!checked && checked.error().fault == ListFault::kConflict &&
        list->state == tiers::ListState::kActive) {
        // The conflict is reported anyway, and the next attempt repeats this write.
        (void)co_await write_conflict(store_, owner.cluster_id, checked.error().text);
    }
    DLOG_CO_TRY(checked);
    if (std::ranges::any_of(versions, [&](const tiers::ManifestVersion& version) {
            return version.sequence >= list->manifest_sequence;
        })) {
        co_return true;
    }
    if (list->is_empty() || list->end <= start) co_return false;
    DLOG_CO_TRY_ASSIGN(const Entries last, co_await entries_of(list, list->end - 1, list->end));
    const auto index = co_await store_->read(tiers::index_object_name(last.at(0).id), 0, 1);
    if (index) co_return false;
    co_return unexpected(Error{
        ListFault::kStore,
        index.error().text + "; " + store_->location() +
            " lacks the partition's manifest too, so nothing is uploaded or deleted; correct "
            "--tier, restore the store, or give up the uploaded records with dlog topic erase"});
}

Task<Result<void>> SegmentLists::check_may_delete(ListPtr list) {
    DLOG_CO_TRY(co_await check_history(list, list->start));
    auto checked = co_await check_no_conflict(store_, owner_of(list->key).cluster_id);
    // A leader retries a failure of the store with every job, which would slow its uploads.
    if (!checked && checked.error().fault == objects::Fault::kExists)
        co_return unexpected(Error{ListFault::kConflict, std::move(checked.error().text)});
    co_return from_store(std::move(checked));
}

Task<Result<ListPtr>> SegmentLists::write_manifest(ListPtr list) {
    if (!list->needs_manifest()) co_return list;
    DLOG_CO_TRY(check_store());
    const std::string prefix = tiers::partition_manifest_prefix(owner_of(list->key));
    DLOG_CO_TRY_ASSIGN(const Versions listed, from_store(co_await list_versions(store_, prefix)));
    DLOG_CO_TRY(co_await check_history(list, list->start, listed));
    tiers::PartitionManifest manifest{.written = core_.shard.wall_now(), .list = *list};
    manifest.list.unlisted.clear();
    manifest.list.table = {};
    const tiers::ManifestVersion version{list->claim, list->sequence, core_.ports.entropy.next()};
    std::string contents = tiers::encode_manifest(tiers::manifest_name(prefix, version), manifest);
    DLOG_CO_TRY(co_await supersede(prefix, version, std::move(contents), listed));
    co_return co_await send({.operation = ListOperation::kManifestWritten,
                             .key = list->key,
                             .sequence = list->sequence});
}

Task<Result<ListPtr>> SegmentLists::publish(Claim claim) {
    DLOG_CO_TRY_ASSIGN(ListPtr list, co_await get(claim.key));
    if (list->claim != claim.id || list->state != tiers::ListState::kActive) {
        co_return unexpected(Error{ListFault::kFenced, "the claim is no longer valid"});
    }
    // A full list shrinks only after its manifest is written.
    const auto moved = co_await move_to_page(claim, list);
    if (!moved && moved.error().fault != ListFault::kFull) co_return moved;
    co_return co_await write_manifest(moved.value_or(list));
}

Task<Result<void>> SegmentLists::write_topic_manifest(
    TopicId topic, tiers::ClaimId claim, std::optional<tiers::TopicManifest> manifest) {
    DLOG_CO_TRY(check_store());
    const std::string cluster_id = core_.view->state().cluster_id();
    const std::string prefix = tiers::topic_manifest_prefix(cluster_id, topic);
    DLOG_CO_TRY_ASSIGN(const auto newest,
                       from_store(co_await read_topic_manifest(store_, cluster_id, topic)));
    const Versions& listed = newest.listed;
    if (!manifest) {
        if (!newest.manifest) co_return {};
        manifest = newest.manifest;
        manifest->visibility = tiers::TopicManifest::kDeleted;
    }
    if (newest.manifest && newest.version.claim == claim && listed.size() == 1) {
        manifest->written = newest.manifest->written;
        if (manifest == newest.manifest) co_return {};
    }
    manifest->written = core_.shard.wall_now();
    // The time also puts this version after an earlier write that failed and may still arrive.
    const std::int64_t last = listed.empty() ? 0 : std::min(listed.front().sequence, INT64_MAX - 1);
    const tiers::ManifestVersion version{claim, std::max(last + 1, manifest->written.ms),
                                         core_.ports.entropy.next()};
    std::string contents = tiers::encode_manifest(tiers::manifest_name(prefix, version), *manifest);
    if (contents.size() > tiers::kManifestBytesMax) {
        co_return unexpected(Error{ListFault::kFull, "the topic's settings exceed 16 MiB"});
    }
    co_return co_await supersede(prefix, version, std::move(contents), listed);
}

Task<Result<void>> SegmentLists::publish_topic(Claim claim) {
    const node::TopicView* const topic = core_.view->find(claim.key.topic);
    if (topic == nullptr) co_return {};
    co_return co_await write_topic_manifest(claim.key.topic, claim.id,
                                            describe_topic(*core_.view, *topic->topic));
}

Task<Result<Deleted>> SegmentLists::remove_unlisted(tiers::Owner owner, tiers::Unlisted unlisted) {
    DLOG_CO_TRY(check_store());
    Entries segments;
    if (unlisted.segment) segments.push_back(*unlisted.segment);
    if (unlisted.page && unlisted.from < unlisted.to) {
        auto read = co_await read_page(store_, owner, *unlisted.page);
        // A missing page was deleted by an earlier attempt, after its segments. The segments of a
        // corrupt page become orphans.
        if (read || (read.error().fault != objects::Fault::kNotFound &&
                     read.error().fault != objects::Fault::kInvalid)) {
            DLOG_CO_TRY_ASSIGN(segments, from_store(std::move(read)));
        }
        std::erase_if(segments, [&](const tiers::RemoteSegment& segment) {
            return segment.end <= unlisted.from || segment.start() >= unlisted.to;
        });
    }
    std::vector<std::string> names;
    Deleted count;
    for (const tiers::RemoteSegment& segment : segments) {
        if (segment.id.owner != owner) continue;
        count += {1, segment.log_bytes + segment.meta_bytes};
        names.push_back(tiers::log_object_name(segment.id));
        names.push_back(tiers::index_object_name(segment.id));
    }
    DLOG_CO_TRY(co_await remove(std::move(names)));
    if (unlisted.page && !unlisted.keeps_page) {
        DLOG_CO_TRY(co_await remove({tiers::page_object_name(owner, *unlisted.page)}));
    }
    co_return count;
}

Task<Result<void>> SegmentLists::purge(ListPtr list) {
    const tiers::Owner owner = owner_of(list->key);
    std::vector<std::string> prefixes{tiers::object_prefix(owner)};
    if (owner.partition == PartitionId(0)) {
        prefixes.push_back(tiers::topic_manifest_prefix(owner.cluster_id, owner.topic_id));
        // The publisher changes the pointer before it writes its first object.
        if (list->table.version > 0)
            prefixes.push_back(tiers::table_prefix(owner.cluster_id, owner.topic_id));
    }
    std::vector<std::string> names;
    for (const std::string& prefix : prefixes) {
        DLOG_CO_TRY_ASSIGN(auto entries, from_store(co_await store_->list(prefix)));
        for (objects::Entry& entry : entries) names.push_back(std::move(entry.name));
    }
    // A later coordinator may have finished meanwhile, after which tiering can be turned on again.
    // If the list is still retired now, none of these names belongs to a later claim.
    DLOG_CO_TRY_ASSIGN(const ListPtr current, co_await get(list->key));
    if (!current->is_retired() || current->sequence != list->sequence) co_return {};
    DLOG_CO_TRY(co_await remove(std::move(names)));
    DLOG_CO_TRY(
        from_store(co_await note_purge(store_, owner, list->claim, core_.shard.wall_now())));
    if (list->state == tiers::ListState::kDeleted) {
        for (const std::string& prefix : prefixes) {
            DLOG_CO_TRY(from_store(co_await store_->remove_unfinished(prefix)));
        }
    }
    const auto purged = co_await send(
        {.operation = ListOperation::kPurged, .key = list->key, .sequence = list->sequence});
    if (!purged && purged.error().fault != ListFault::kConflict) {
        co_return unexpected(purged.error());
    }
    co_return {};
}

Task<Result<Deleted>> SegmentLists::collect_list(tiers::PartitionKey key, bool is_deleted) {
    const ListOperation operation = is_deleted ? ListOperation::kDelete : ListOperation::kGet;
    DLOG_CO_TRY_ASSIGN(ListPtr list, co_await send({.operation = operation, .key = key}));
    if (is_deleted && list->sequence == 0) {
        core_.ports.log.warn(
            "kept the objects of a topic that an unclean recovery of the controllers may have "
            "lost; "
            "restore it with dlog tier recover, or delete them",
            {{"prefix", tiers::object_prefix(owner_of(key))}});
    }
    if (list->sequence == 0) co_return Deleted();
    DLOG_CO_TRY(co_await check_may_delete(list));
    if (list->is_retired() && list->needs_manifest()) {
        if (list->state == tiers::ListState::kDeleted && key.partition == PartitionId(0)) {
            DLOG_CO_TRY(co_await write_topic_manifest(key.topic, list->claim + 1, std::nullopt));
        }
        DLOG_CO_TRY_ASSIGN(list, co_await write_manifest(list));
    }
    const Timestamp now = core_.shard.expiry_now();
    const auto is_due = [now](Timestamp time) { return time != kNoTimestamp && time <= now; };
    Deleted count;
    std::int64_t collected = 0;
    // The order matters: a page is deleted after the segments that earlier trims took from it.
    for (const tiers::Unlisted& unlisted : list->unlisted) {
        if (!is_due(unlisted.deletable_at)) break;
        DLOG_CO_TRY_ASSIGN(const auto removed, co_await remove_unlisted(owner_of(key), unlisted));
        count += removed;
        collected = unlisted.sequence;
    }
    if (collected > 0) {
        DLOG_CO_TRY_ASSIGN(
            list, co_await send(
                      {.operation = ListOperation::kCollected, .key = key, .sequence = collected}));
    }
    if (list->unlisted.empty() && is_due(list->purge_at)) DLOG_CO_TRY(co_await purge(list));
    co_return count;
}

Task<Result<Deleted>> SegmentLists::collect() {
    std::vector<Coordinators::Due> due = coordinators_->due(core_);
    if (due.empty()) co_return Deleted();
    DLOG_CO_TRY(check_store());
    // These lists exist, so current metadata has their topics unless they were deleted.
    if (std::ranges::any_of(due, &Coordinators::Due::lacks_topic) &&
        !co_await control::catch_up_with_controller(&core_,
                                                    core_.ports.clock.now() + kMetadataTimeout)) {
        co_return unexpected(
            Error{ListFault::kUnavailable, "no controller confirms the deletion of a topic"});
    }
    std::ranges::rotate(
        due, std::ranges::upper_bound(due, collected_last_, {}, &Coordinators::Due::key));
    Deleted count;
    for (const auto& [key, lacked_topic] : due) {
        collected_last_ = key;
        const bool is_deleted = lacked_topic && core_.view->find(key.topic) == nullptr;
        DLOG_CO_TRY_ASSIGN(const Deleted removed, co_await collect_list(key, is_deleted));
        count += removed;
    }
    co_return count;
}

Task<Result<std::uint64_t>> SegmentLists::remove_orphans(tiers::PartitionKey key) {
    DLOG_CO_TRY(check_store());
    const tiers::Owner owner = owner_of(key);
    const std::string prefix = tiers::object_prefix(owner);
    // An object of an older claim that this list lacks can never be listed later.
    DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await get(key));
    if (list->state != tiers::ListState::kActive || list->needs_manifest()) co_return 0;
    DLOG_CO_TRY_ASSIGN(auto entries, from_store(co_await store_->list(prefix)));
    const std::int64_t newest_ms = core_.shard.expiry_now().ms - settings().orphan_age.ms();
    const std::set<std::string> pages = pages_in_use(owner, *list);
    std::vector<std::string> orphans;
    std::optional<tiers::SegmentId> of_later_claim;
    for (objects::Entry& entry : entries) {
        bool is_orphan = false;
        if (const auto id = tiers::parse_object_name(entry.name)) {
            if (id->claim > (of_later_claim ? of_later_claim->claim : list->claim))
                of_later_claim = id;
            // Beyond the list's end, an object may be the only copy of its records.
            if (id->claim >= list->claim || id->created.ms > newest_ms || id->start >= list->end ||
                may_await_deletion(*list, *id)) {
                continue;
            }
            // Names sort by offset, so each page is read once.
            DLOG_CO_TRY_ASSIGN(const Entries listed,
                               co_await entries_of(list, id->start, id->start + 1));
            is_orphan = listed.empty() || listed.front().id != *id;
            co_await port::yield(core_.ports.spawn);
        } else if (const auto page = tiers::parse_manifest_name(prefix + "pages/", entry.name)) {
            is_orphan = page->claim < list->claim && page->sequence <= newest_ms &&
                        !pages.contains(entry.name);
        }
        if (is_orphan) orphans.push_back(std::move(entry.name));
    }
    DLOG_CO_TRY(co_await check_may_delete(list));
    if (of_later_claim) {
        // A new leader may have claimed the list during the listing.
        DLOG_CO_TRY_ASSIGN(const ListPtr current, co_await get(key));
        if (of_later_claim->claim > current->claim)
            co_return unexpected(clone_error(*store_, tiers::log_object_name(*of_later_claim)));
    }
    const std::uint64_t count = orphans.size();
    DLOG_CO_TRY(co_await remove(std::move(orphans)));
    co_return count;
}

}  // namespace dlog::tiercoordinator
