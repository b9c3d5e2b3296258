#include "backup/history.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "backup/incremental.h"
#include "base/assert.h"
#include "base/hash_ranges.h"
#include "base/hybrid_conversions.h"
#include "schema/constraints.h"
#include "schema/metric_packs.h"
#include "transfer/referenced_topics.h"

namespace dlog::backup {

using transfer::TopicDefinition;
using transfer::TopicHistory;

namespace {

/// As for the conflict tables that SQL creates.
constexpr const char* kConflictHistoryMs = "604800000";

/// Returns the oldest version if all are later than `time`.
const TopicDefinition& version_at(const TopicHistory& history, HybridTime time) {
    DLOG_ASSERT(!history.versions.empty());
    const auto later = std::ranges::find_if(
        history.versions, [time](const TopicDefinition& one) { return one.catalog->time > time; });
    return later == history.versions.begin() ? *later : *std::prev(later);
}

bool needs_conflict_table(const TopicDefinition& table) {
    const auto constraints =
        schema::parse_constraints(transfer::setting_of(table, schema::kConstraintsSetting));
    return constraints && std::ranges::any_of(*constraints, [](const schema::Constraint& one) {
               return one.is_unique || one.kind == schema::ConstraintKind::kForeignKey;
           });
}

}  // namespace

SavedTopic saved_topic_of(TopicHistory history) {
    TopicDefinition definition = history.versions.back();
    if (!definition.catalog->is_visible) definition.name = definition.address();
    return {.definition = std::move(definition), .history = std::move(history)};
}

std::vector<const TopicHistory*> further_topics(const transfer::Catalog& catalog,
                                                const stored::Selection& selection,
                                                std::set<TopicId> chosen) {
    std::set<std::string> names;
    for (const TopicHistory& topic : catalog.topics) {
        for (const TopicDefinition& version : topic.versions) names.insert(version.name);
    }
    const std::vector<std::string> all(names.begin(), names.end());
    const auto selected = selection.among(all);
    const auto allowed = selection.without_excluded(all).value_or(std::vector<std::string>());
    std::vector<const TopicHistory*> further;
    const auto add_if = [&](const auto& is_wanted) {
        for (const TopicHistory& topic : catalog.topics) {
            const TopicDefinition& last = topic.versions.back();
            if (!std::ranges::binary_search(allowed, last.name)) continue;
            if (std::ranges::none_of(topic.versions, is_wanted)) continue;
            if (chosen.insert(last.id).second) further.push_back(&topic);
        }
    };
    add_if(
        [&](const TopicDefinition& one) { return std::ranges::binary_search(selected, one.name); });
    std::map<std::string, std::set<std::string>> referrers;
    for (const TopicHistory& topic : catalog.topics) {
        if (!chosen.contains(topic.versions.back().id)) continue;
        for (const TopicDefinition& version : topic.versions) {
            for (const std::string& needed : transfer::needed_topics(version)) {
                referrers[needed].insert(version.name);
            }
        }
    }
    add_if([&](const TopicDefinition& one) {
        return std::ranges::any_of(referrers[one.name], [&](const std::string& table) {
            return transfer::is_part_of(one, table);
        });
    });
    return further;
}

void forget_group_offsets(Manifest& manifest, const std::set<std::string>& topics) {
    for (transfer::GroupOffsets& group : manifest.groups) {
        std::erase_if(group.offsets, [&](const auto& one) { return topics.contains(one.topic); });
    }
}

std::vector<std::string> select_versions(Manifest& manifest, std::optional<Timestamp> time,
                                         bool keeps_later) {
    const HybridTime last = time ? last_hybrid_time_in(*time) : kHybridTimeMax;
    std::vector<std::string> inexact;
    std::set<std::string> names;
    std::set<std::string> changed;
    std::set<std::string> incomplete;
    // A topic that is known to have had a name at that time has precedence.
    std::vector<SavedTopic> uncertain;
    std::vector<SavedTopic> topics;
    for (SavedTopic& topic : std::exchange(manifest.topics, {})) {
        const auto& versions = topic.history.versions;
        const bool is_known = versions.empty() || versions.front().catalog->time <= last;
        (is_known ? topics : uncertain).push_back(std::move(topic));
    }
    std::ranges::move(uncertain, std::back_inserter(topics));
    for (SavedTopic& topic : topics) {
        if (topic.history.versions.empty()) {
            if (names.insert(topic.definition.name).second)
                manifest.topics.push_back(std::move(topic));
            continue;
        }
        const bool is_later = topic.history.created_at > last;
        const TopicDefinition& version =
            version_at(topic.history, is_later ? kHybridTimeMax : last);
        const bool is_expired = !is_later && version.catalog->time > last;
        // Records of that time may have moved to a pack topic that was created later.
        const bool is_kept = keeps_later || !is_later || transfer::is_pack_topic(version);
        const bool was_visible = version.catalog->is_visible && is_kept;
        const bool stays = was_visible && names.insert(version.name).second;
        if (is_expired) inexact.push_back(version.name);
        if (!stays || version.name != topic.definition.name) changed.insert(topic.definition.name);
        if (!stays) {
            manifest.invisible_ids.insert(version.id);
            continue;
        }
        if (manifest.incomplete.contains(topic.definition.name)) incomplete.insert(version.name);
        // A topic that was first packed later needs its packs too.
        auto packed = topic.definition.settings.extract(std::string(schema::kPackSourceSetting));
        // The layout must match the saved partitions.
        auto layout = topic.definition.settings.extract(std::string(kHashRangesSetting));
        topic.definition = version;
        if (layout) topic.definition.settings[layout.key()] = std::move(layout.mapped());
        topic.definition.settings.insert(std::move(packed));
        manifest.topics.push_back(std::move(topic));
    }
    forget_group_offsets(manifest, changed);
    // A dropped table that the backup could not read matters only at an earlier time.
    std::erase_if(manifest.incomplete, [&](const std::string& name) {
        return changed.contains(name) || (!time && transfer::is_address(name));
    });
    manifest.incomplete.merge(incomplete);
    return inexact;
}

void add_conflict_tables(Manifest& manifest) {
    std::set<std::string> names = manifest.unselected;
    names.insert(manifest.incomplete.begin(), manifest.incomplete.end());
    for (const SavedTopic& topic : manifest.topics) names.insert(topic.definition.name);
    std::vector<SavedTopic> added;
    for (const SavedTopic& topic : manifest.topics) {
        const TopicDefinition& table = topic.definition;
        const std::string name = table.name + std::string(schema::kConflictTableEnding);
        if (!table.catalog || names.contains(name) || !needs_conflict_table(table)) continue;
        const TopicDefinition definition{
            .name = name,
            .id = {},
            .partition_count = 1,
            .replication_factor = table.replication_factor,
            .settings = {{"cleanup.policy", "compact"},
                         {"message.timestamp.type", "LogAppendTime"},
                         {"min.compaction.lag.ms", kConflictHistoryMs},
                         {"model", "table"},
                         {"schema", "entry VARCHAR PRIMARY KEY"}},
            .catalog = transfer::CatalogFields{.first_name = name, .owner = table.catalog->owner}};
        SavedPartition empty = nothing_saved(0, Offset{0}, manifest.started_at);
        empty.cut = Cut{.time = manifest.snapshot_time, .end = Offset{0}};
        added.push_back({.definition = definition, .partitions = {empty}});
    }
    std::ranges::move(added, std::back_inserter(manifest.topics));
}

}  // namespace dlog::backup
