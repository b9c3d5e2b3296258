#include "backup/choose_backup.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "backup/history.h"
#include "backup/source.h"
#include "base/hybrid_conversions.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "base/time_text.h"
#include "schema/constraints.h"

namespace dlog::backup {

using port::Task;

namespace {

/// `note_changes` reads at most this many earlier backups to find one of the same cluster and
/// scope.
constexpr int kCandidateBackupsMax = 8;

/// Adds the partitions that `into` lacks.
Result<void> merge(Manifest& into, Manifest other) {
    for (SavedTopic& topic : other.topics) {
        const auto known = std::ranges::find(into.topics, topic.definition.name,
                                             [](const auto& one) { return one.definition.name; });
        if (known == into.topics.end()) {
            into.topics.push_back(std::move(topic));
            continue;
        }
        if (known->definition.id != topic.definition.id) {
            return failed("the backups " + into.id + " and " + other.id +
                          " contain different topics named " + topic.definition.name);
        }
        std::int32_t& count = known->definition.partition_count;
        count = std::max(count, topic.definition.partition_count);
        for (SavedPartition& partition : topic.partitions) {
            const auto place = std::ranges::lower_bound(known->partitions, partition.number, {},
                                                        &SavedPartition::number);
            if (place != known->partitions.end() && place->number == partition.number) continue;
            known->partitions.insert(place, std::move(partition));
        }
    }
    // Group offsets are committed in list order and later commits overwrite earlier ones, so the
    // first backup's offsets go last.
    into.groups.insert(into.groups.begin(), other.groups.begin(), other.groups.end());
    into.invisible_ids.merge(other.invisible_ids);
    into.unselected.merge(other.unselected);
    into.incomplete.merge(other.incomplete);
    if (into.snapshot_time == HybridTime{} || other.snapshot_time == HybridTime{}) {
        into.snapshot_time = {};
        into.started_at = std::min(into.started_at, other.started_at);
    }
    into.snapshot_time = std::min(into.snapshot_time, other.snapshot_time);
    if (!into.state) into.state = std::move(other.state);
    return {};
}

/// Returns the selected topics of which the backup could not read any partition.
std::vector<std::string> unread_topics(const Manifest& manifest,
                                       const stored::Selection& selection) {
    std::vector<std::string> names;
    for (const std::string& name : manifest.incomplete) {
        if (topic_properties(name).is_copied && manifest.find(name) == nullptr)
            names.push_back(name);
    }
    return selection.among(std::move(names));
}

/// Returns the time up to which the backup has all writes.
Timestamp covered_time(const Manifest& manifest) {
    const bool has_snapshot = manifest.snapshot_time > HybridTime{};
    return has_snapshot ? timestamp_of(manifest.snapshot_time) : manifest.started_at;
}

/// Reads a manifest, with the definitions of the time that `options` names.
Task<Result<Chosen>> read_as_of(Destination at, Listed listed, const RestoreOptions* options) {
    DLOG_CO_TRY_ASSIGN(Manifest manifest, co_await read_manifest(at, listed));
    Chosen chosen{.ids = {listed.id}, .manifest = std::move(manifest)};
    auto inexact = select_versions(chosen.manifest, options->time, options->uses_record_time);
    for (const std::string& name : options->selection.among(std::move(inexact))) {
        chosen.shortfalls.push_back("the definition that " + printable(name) +
                                    " had at that time had expired before the backup, so a later "
                                    "one applies; --backup ID selects an earlier backup");
    }
    co_return chosen;
}

Task<Result<Chosen>> read_named(Destination at, std::vector<Listed> all,
                                const RestoreOptions* options) {
    const std::vector<std::string>& ids = options->backups;
    Chosen chosen;
    for (const std::string& id : ids) {
        DLOG_CO_TRY_ASSIGN(const Listed listed, find_backup(all, id));
        DLOG_CO_TRY_ASSIGN(Chosen one, co_await read_as_of(at, listed, options));
        chosen.shortfalls.insert(chosen.shortfalls.end(), one.shortfalls.begin(),
                                 one.shortfalls.end());
        if (chosen.ids.empty()) {
            chosen.manifest = std::move(one.manifest);
        } else {
            DLOG_CO_TRY(merge(chosen.manifest, std::move(one.manifest)));
        }
        chosen.ids.push_back(listed.id);
    }
    if (ids.size() > 1 && !options->time) {
        at.observer.noted(
            "the backups are of different times, so a transaction may be restored in "
            "only some partitions; --to " +
            utc_text(Timestamp{covered_time(chosen.manifest).ms - 1}) +
            " restores all partitions to one time");
    }
    co_return chosen;
}

/// Sorts backups by their suitability for a restore to `time`. Backups after `time` come first,
/// oldest first, because retention and compaction have removed the least from them. The rest
/// follow, newest first.
void sort_by_preference(std::vector<Listed>& all, std::optional<Timestamp> time) {
    auto later = all.end();
    if (time) later = std::ranges::lower_bound(all, make_id(*time, 0), {}, &Listed::id);
    std::reverse(all.begin(), later);
    std::rotate(all.begin(), later, all.end());
}

Task<Result<Chosen>> read_best(Destination at, std::vector<Listed> all,
                               const RestoreOptions* options) {
    sort_by_preference(all, options->time);
    std::optional<Error> first_rejection;
    std::optional<Chosen> narrower;
    for (const Listed& listed : all) {
        auto read = co_await read_as_of(at, listed, options);
        // Do not silently fall back to an older backup if this one is unreadable.
        if (!read) {
            if (read.error().hint.empty()) read.error().hint = "--backup ID selects another backup";
            co_return unexpected(read.error());
        }
        const Manifest* const manifest = &read->manifest;
        if (!manifest->cluster_id.starts_with(options->cluster)) continue;
        const std::string as_of = options->time ? " as of " + utc_text(*options->time) : "";
        const auto names =
            options->selection.choose(topic_names(*manifest), "backup " + listed.id + as_of);
        if (!names) {
            if (const auto unread = unread_topics(*manifest, options->selection); !unread.empty()) {
                co_return failed(
                    "backup " + listed.id + " could not read " + printable(unread.front()),
                    "--backup ID selects an earlier backup");
            }
            if (!first_rejection) first_rejection = names.error();
            continue;
        }
        Chosen chosen = *std::move(read);
        const bool is_of_cluster = chosen.manifest.scope.starts_with("cluster");
        if (!options->selection.is_all() || is_of_cluster) co_return chosen;
        if (!narrower) narrower = std::move(chosen);
    }
    if (narrower) co_return *std::move(narrower);
    if (!first_rejection) {
        co_return failed("no backup here is of cluster " + printable(options->cluster),
                         "`dlog backup list DESTINATION --json` shows the cluster ids");
    }
    co_return failed(first_rejection->text + ", and no other backup here matches",
                     "`dlog backup list DESTINATION ID` shows the topics of a backup");
}

/// Fails if backups of several clusters match. The newest backup is then no safe default: it may be
/// a scheduled one of the empty cluster that has replaced a lost one.
Task<Result<void>> check_one_cluster(Destination at, std::vector<Listed> all,
                                     const RestoreOptions* options) {
    std::map<std::string, std::string> newest;
    for (const Listed& listed : all) {
        const auto read = co_await read_as_of(at, listed, options);
        if (!read || !read->manifest.cluster_id.starts_with(options->cluster)) continue;
        const Manifest* const manifest = &read->manifest;
        if (!options->selection.choose(topic_names(*manifest), "")) continue;
        const std::size_t count = manifest->topics.size();
        newest[manifest->cluster_id] =
            listed.id + ", has " + std::to_string(count) + (count == 1 ? " topic" : " topics");
    }
    if (newest.size() < 2) co_return {};
    std::string text = "nothing was restored, because there are backups of several clusters:";
    for (const auto& [cluster, backup] : newest) {
        text += "\n  cluster " + printable(cluster) + ": its newest backup, " + backup;
    }
    co_return failed(text, "select one with --cluster ID or --backup ID");
}

/// Describes a change to a topic between two backups that a point-in-time restore cannot undo.
/// Returns an empty string if there is none.
std::string change_between(const SavedTopic& before, const Manifest& later) {
    const TopicId id = before.definition.id;
    if (later.invisible_ids.contains(id)) return {};
    // See `add_conflict_tables`.
    const bool has_catalog = !later.topics.empty() && later.topics.front().definition.catalog;
    if (has_catalog && before.definition.name.ends_with(schema::kConflictTableEnding)) return {};
    const auto versioned = std::ranges::find_if(later.topics, [id](const SavedTopic& one) {
        return one.definition.catalog && one.definition.id == id;
    });
    const SavedTopic* const after =
        versioned != later.topics.end() ? &*versioned : later.find(before.definition.name);
    if (after == nullptr) return "was deleted";
    if (after->definition.id != before.definition.id) return "was deleted and recreated";
    // Apache Kafka's definitions, and the first one of a copy, have no commit timestamp.
    const auto& catalog = after->definition.catalog;
    const bool has_history = catalog && catalog->time > HybridTime{};
    if (!has_history && transfer::setting_of(after->definition, "schema") !=
                            transfer::setting_of(before.definition, "schema")) {
        return "changed its schema";
    }
    // In a topic with limited retention, the start offset advances routinely.
    const bool keeps_all =
        transfer::number_of(after->definition, "retention.ms").value_or(-1) < 0 &&
        transfer::number_of(after->definition, "retention.bytes").value_or(-1) < 0;
    for (std::size_t i = 0; i < std::min(before.partitions.size(), after->partitions.size()); ++i) {
        const SavedPartition& old = before.partitions[i];
        const SavedPartition& now = after->partitions[i];
        const Offset start = std::max(old.start, after->definition.truncated_end(old.number));
        if (keeps_all && now.number == old.number && now.start > start) return "lost records";
    }
    return {};
}

/// Reports the changes since the last backup before the target time of which the chosen backup has
/// no history. Users often restore to just before such a change. A deleted topic leaves no trace in
/// the source, so those that neither backup has cannot be named.
Task<void> note_changes(Destination at, std::vector<Listed> all, const Manifest* chosen,
                        const RestoreOptions* options, std::vector<std::string>* shortfalls) {
    auto listed = std::ranges::lower_bound(all, make_id(*options->time, 0), {}, &Listed::id);
    std::string unknown = "deleted or purged before backup " + chosen->id;
    for (int i = 0; i < kCandidateBackupsMax && listed != all.begin(); ++i) {
        --listed;
        auto earlier = co_await read_manifest(at, *listed);
        if (!earlier || earlier->cluster_id != chosen->cluster_id) continue;
        if (earlier->scope != chosen->scope) continue;
        unknown = "created after backup " + earlier->id + " and " + unknown;
        select_versions(*earlier, std::nullopt, false);
        for (const std::string& name : options->selection.among(topic_names(*earlier))) {
            const std::string change = change_between(*earlier->find(name), *chosen);
            if (change.empty()) continue;
            shortfalls->push_back(name + ' ' + change + " since backup " + earlier->id +
                                  ", and the restore does not undo that; `--backup " + earlier->id +
                                  "` restores it as it was then");
        }
        break;
    }
    if (!options->selection.topics.empty()) co_return;
    at.observer.noted("if a topic was " + unknown + ", it is not restored");
}

}  // namespace

std::vector<std::string> topic_names(const Manifest& manifest) {
    std::vector<std::string> names;
    for (const SavedTopic& topic : manifest.topics) names.push_back(topic.definition.name);
    return names;
}

Task<Result<Chosen>> choose_backup(Destination at, const RestoreOptions* options) {
    DLOG_CO_TRY_ASSIGN(std::vector<Listed> all, co_await list_finished(at));
    if (options->backups.empty()) DLOG_CO_TRY(co_await check_one_cluster(at, all, options));
    auto read =
        options->backups.empty() ? read_best(at, all, options) : read_named(at, all, options);
    DLOG_CO_TRY_ASSIGN(Chosen chosen, co_await std::move(read));
    add_conflict_tables(chosen.manifest);
    if (options->selection.is_all() && chosen.manifest.scope.starts_with("cluster without ")) {
        at.observer.noted("backup " + chosen.manifest.id + " covers the " + chosen.manifest.scope +
                          "; name such a topic to restore it from an earlier backup");
    }
    for (const std::string& name : unread_topics(chosen.manifest, options->selection)) {
        chosen.shortfalls.push_back("the backup could not read " + printable(name) +
                                    "; restore it from an earlier one with --backup ID");
    }
    if (options->wants_groups && options->new_name.empty() && chosen.manifest.groups.empty() &&
        chosen.manifest.incomplete.contains(std::string(kOffsetsTopicName))) {
        chosen.shortfalls.emplace_back("the backup could not read the consumer group offsets");
    }
    if (options->time && *options->time > covered_time(chosen.manifest)) {
        chosen.shortfalls.push_back(
            "the backup started at " + utc_text(covered_time(chosen.manifest)) +
            ", so it lacks the records that were written between then and " +
            utc_text(*options->time));
    } else if (options->time) {
        co_await note_changes(at, std::move(all), &chosen.manifest, options, &chosen.shortfalls);
    }
    co_return chosen;
}

}  // namespace dlog::backup
