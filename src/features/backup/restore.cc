#include "backup/restore.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "backup/choose_backup.h"
#include "backup/foreign_keys.h"
#include "backup/point_in_time.h"
#include "backup/restore_partition.h"
#include "backup/source.h"
#include "backup/verify.h"
#include "backup/written_ranges.h"
#include "base/joined.h"
#include "base/system_topics.h"
#include "base/time_text.h"
#include "client/admin/access.h"
#include "client/copies.h"
#include "metadata/settings/retention_lock.h"
#include "port/clock.h"
#include "schema/attached_topics.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "schema/pipeline.h"
#include "schema/pipeline_copy.h"
#include "transfer/access_plan.h"
#include "transfer/cluster_state.h"
#include "transfer/describe_configs.h"
#include "transfer/keyrings.h"
#include "transfer/pipeline_copies.h"
#include "transfer/referenced_topics.h"
#include "transfer/requests.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;
using transfer::TopicDefinition;

namespace {

constexpr std::size_t kFindingsShownMax = 10;
/// The largest end offset that a restore accepts; a million records per second reach it in two
/// years. The limit guards against a forged manifest, because every 2^31 empty offsets cost the
/// cluster a segment.
constexpr Offset kEndMax{std::int64_t{1} << 46};

enum class Stage : std::uint8_t {
    kAbsent,
    kBegun,      ///< The restore has created the topic, but records are missing.
    kPromoting,  ///< The topic has all its records, but still rejects producers.
    kExisting,   ///< An ordinary topic, possibly completed by an earlier run.
    kFinished,
    kSkipped,
};

struct Plan {
    const SavedTopic* saved = nullptr;
    Copy copy;
    /// True if the topic was not selected, but another topic depends on it.
    bool is_needed_only = false;
    Stage stage = Stage::kAbsent;
    /// Where the restore cuts off each saved partition.
    std::vector<Ending> endings = {};

    [[nodiscard]] bool takes_records() const { return stage <= Stage::kBegun; }
};

/// Identifies a saved partition by its topic's restore plan and its index in that plan.
using Part = std::pair<Plan*, std::size_t>;

/// Removes from `saved` the users, quotas and settings that the cluster already has, so that none
/// is reverted.
void keep_present(transfer::ClusterState& saved, const transfer::ClusterState& present) {
    if (saved.credentials && present.credentials) {
        for (const transfer::Credential& own : *present.credentials) {
            const auto has = [&](const transfer::Credential& one) {
                return one.user == own.user && one.mechanism == own.mechanism;
            };
            const auto found = std::ranges::find_if(*saved.credentials, has);
            // Restoring an older password for another SASL mechanism would make that password valid
            // again.
            if (found != saved.credentials->end() && *found == own) continue;
            std::erase_if(*saved.credentials,
                          [&](const auto& one) { return one.user == own.user; });
        }
    }
    if (saved.quotas && present.quotas) {
        for (const client::Quota& own : *present.quotas) {
            std::erase_if(*saved.quotas, [&](const auto& one) { return one.entity == own.entity; });
        }
    }
    if (saved.node_settings && present.node_settings) {
        for (const auto& [name, value] : *present.node_settings) saved.node_settings->erase(name);
    }
    if (saved.group_settings && present.group_settings) {
        for (const auto& [group, own] : *present.group_settings) saved.group_settings->erase(group);
    }
    if (saved.tenants && present.tenants) {
        for (const auto& [name, own] : *present.tenants) saved.tenants->erase(name);
    }
    if (saved.client_metrics && present.client_metrics) {
        for (const auto& [name, own] : *present.client_metrics) saved.client_metrics->erase(name);
    }
}

/// Returns the name that `needed` gets when the topic that needs it is restored as `new_name`.
std::string restored_name(const std::string& needed, const std::string& old_name,
                          const std::string& new_name) {
    const bool is_attached = std::ranges::count(schema::attached_topics(old_name), needed) > 0;
    return is_attached ? new_name + needed.substr(old_name.size()) : needed;
}

/// A view lists its state table among its inputs, and that table is restored under a new name too.
void rename_state_table(TopicDefinition& view, const std::string& old_name) {
    const auto setting = view.settings.find(std::string(schema::kLiveInputsSetting));
    if (setting == view.settings.end()) return;
    std::vector<schema::LiveInput> inputs = schema::parse_inputs(setting->second);
    for (schema::LiveInput& input : inputs) {
        if (input.topic == schema::state_topic_of(old_name))
            input.topic = schema::state_topic_of(view.name);
    }
    setting->second = schema::inputs_text(inputs);
}

/// The suffixes of an actor type's mailbox and tables, which only fit together at one snapshot, and
/// two columns that identify each (docs/formats/actors.md).
constexpr std::array<std::array<std::string_view, 3>, 3> kActorTopics{
    {{"", "\"$Spawn\"", ""},
     {"_state", "actor_runtime", "actor_due"},
     {"_shards", "mailbox_id", "dead_letters"}}};

/// Returns the names of those three topics, mailbox first, or nothing if `topic` is none of them.
std::vector<std::string> actor_topics_of(const TopicDefinition& topic) {
    const std::string schema(transfer::value_in(topic.settings, "schema"));
    std::vector<std::string> names;
    for (const auto& [suffix, one, two] : kActorTopics) {
        if (!topic.name.ends_with(suffix) || !schema.contains(one) || !schema.contains(two))
            continue;
        if (topic.name.ends_with(".dead")) break;  // Dead letters have the mailbox's schema.
        const std::string type = topic.name.substr(0, topic.name.size() - suffix.size());
        for (const auto& other : kActorTopics) names.push_back(type + std::string(other[0]));
        break;
    }
    return names;
}

class Restorer {
  public:
    Restorer(Destination at, client::Cluster& cluster, RestoreOptions options)
        : at_(at), cluster_(cluster), options_(std::move(options)) {}

    Task<Result<Restored>> run();

  private:
    Result<void> plan_topics();
    [[nodiscard]] Plan plan_of(const SavedTopic& saved, std::string name) const;
    Task<Result<void>> look_at_cluster();
    Task<Result<void>> separate_from_renamed();
    Task<Result<void>> look_at(Plan* plan);
    void find_missing_dependencies(const std::vector<std::string>& present);
    Result<void> check_actor_types();
    Result<void> reject_existing(Plan& plan, const std::string& why);
    Task<Result<void>> plan_endings();
    Task<Result<bool>> has_ending(const Plan* plan);
    Task<Result<void>> check_privileges();
    Task<Result<void>> check_view_owners();
    Task<Result<void>> check();
    Task<Result<void>> write();
    Task<Result<void>> apply_state();
    Task<Result<void>> make_copy(Plan* plan);
    Task<Result<void>> commit_groups();
    Task<Result<void>> check_foreign_keys();
    void note_surprises(const Plan& plan);
    void note_inexact_endings(const Plan& plan);
    void note_record_time();
    void note_missing_schemas();
    void mark_unaligned_pipelines();
    Task<void> note_rewound_outputs();
    void note(const transfer::Notes& notes);
    [[nodiscard]] std::vector<Part> parts_of(bool (*is_wanted)(const Plan&));
    [[nodiscard]] bool wants_all_state() const;
    [[nodiscard]] bool needs_state() const;

    const Destination at_;
    client::Cluster& cluster_;
    const RestoreOptions options_;
    Manifest manifest_;
    std::vector<Plan> plans_;
    std::vector<std::string> present_;  ///< the cluster's topics before the restore
    Restored restored_;
};

Task<Result<Restored>> Restorer::run() {
    DLOG_CO_TRY_ASSIGN(Chosen chosen, co_await choose_backup(at_, &options_));
    manifest_ = std::move(chosen.manifest);
    restored_.backups = std::move(chosen.ids);
    restored_.shortfalls = std::move(chosen.shortfalls);
    DLOG_CO_TRY(plan_topics());
    DLOG_CO_TRY(co_await look_at_cluster());
    DLOG_CO_TRY(co_await plan_endings());
    DLOG_CO_TRY(check_actor_types());
    DLOG_CO_TRY(co_await check_privileges());
    DLOG_CO_TRY(co_await check_view_owners());
    DLOG_CO_TRY(co_await check());
    mark_unaligned_pipelines();
    auto written = co_await write();
    if (!written) {
        Error& error = written.error();
        if (error.hint.empty()) error.hint = "run the command again; it resumes where it stopped";
        co_return unexpected(std::move(error));
    }
    for (const Plan& plan : plans_) {
        if (plan.stage == Stage::kSkipped) continue;
        // Warn about topics that an earlier run restored too, so that a repeated restore has the
        // same exit code.
        note_surprises(plan);
        note_inexact_endings(plan);
        RestoredTopic topic{.name = plan.copy.definition.name,
                            .partition_count = plan.copy.definition.partition_count,
                            .was_there = plan.stage == Stage::kFinished};
        for (std::size_t i = 0; i < plan.endings.size(); ++i) {
            const SavedPartition& saved = plan.saved->partitions[i];
            const Offset end = plan.endings[i].end;
            const Offset truncated_end = plan.saved->definition.truncated_end(saved.number);
            topic.offset_count += end.since(std::max(saved.start, std::min(truncated_end, end)));
        }
        restored_.topics.push_back(std::move(topic));
    }
    note_record_time();
    note_missing_schemas();
    co_await note_rewound_outputs();
    co_return std::move(restored_);
}

/// A pipeline's progress agrees with its input and outputs only at one commit timestamp.
void Restorer::mark_unaligned_pipelines() {
    std::vector<TopicDefinition> copies;
    transfer::CopySnapshots snapshots;
    const bool has_one_time = options_.time || restored_.backups.size() == 1;
    for (const Plan& plan : plans_) {
        // An ordinary topic may have changed since an earlier run restored it.
        if (plan.stage > Stage::kPromoting) continue;
        const TopicDefinition& topic = copies.emplace_back(plan.copy.definition);
        if (has_one_time && std::ssize(plan.endings) == topic.partition_count &&
            std::ranges::none_of(plan.endings, &Ending::is_by_record_time))
            snapshots[topic.name] = manifest_.started_at;
    }
    const std::vector<std::string> names = transfer::unaligned_pipelines(copies, snapshots);
    for (Plan& plan : plans_) {
        TopicDefinition& topic = plan.copy.definition;
        if (!plan.takes_records() || std::ranges::count(names, topic.name) == 0) continue;
        topic.settings[std::string(schema::kPipelineEnabledSetting)] = schema::kUnalignedPipeline;
        at_.observer.noted(transfer::unaligned_note(topic.name));
    }
}

/// Warns about the restored outputs of pipelines that are not restored.
Task<void> Restorer::note_rewound_outputs() {
    std::set<std::string> restored;
    for (const RestoredTopic& topic : restored_.topics) restored.insert(topic.name);
    const auto pipeline_of = [](const TopicDefinition& topic) {
        return schema::parse_pipeline(transfer::value_in(topic.settings, schema::kPipelineSetting))
            .value_or(schema::Pipeline());
    };
    std::vector<TopicDefinition> topics;
    for (const Plan& plan : plans_) {
        if (plan.stage != Stage::kSkipped && plan.copy.definition.is_pipeline())
            topics.push_back(plan.copy.definition);
    }
    const auto present = co_await transfer::list_topics(cluster_, cluster_.default_deadline());
    for (const std::string& name : present.value_or(std::vector<std::string>())) {
        if (!schema::is_pipeline_name(name) || restored.contains(name)) continue;
        // One at a time, because the user may lack the privilege to describe some.
        const auto read = co_await transfer::read_definitions(cluster_, std::vector(1, name),
                                                              cluster_.default_deadline());
        if (read && !read->empty()) topics.push_back(read->front());
    }
    for (const TopicDefinition& topic : topics) {
        const schema::Pipeline pipeline = pipeline_of(topic);
        if (pipeline.input.empty() || restored.contains(topic.name)) continue;
        std::vector<std::string> others = pipeline.outputs;
        for (const TopicDefinition& function : topics) {
            if (function.name == schema::function_topic_of(pipeline.function))
                others = pipeline_of(function).outputs;
        }
        // A pipeline whose input is restored without it stops by itself.
        std::erase_if(others, [&](const auto& name) { return !restored.contains(name); });
        if (others.empty()) continue;
        at_.observer.noted(joined(others, ", ") + " is restored without " + topic.name +
                           ", which will not write the records since the backup again");
    }
}

Plan Restorer::plan_of(const SavedTopic& saved, std::string name) const {
    Plan plan{.saved = &saved, .copy = {.definition = saved.definition}};
    plan.copy.definition.name = std::move(name);
    // A copy under another name may coexist with its original, and so is a new log.
    if (plan.copy.definition.name != saved.definition.name) {
        transfer::forget_origin(plan.copy.definition);
        rename_state_table(plan.copy.definition, saved.definition.name);
    }
    for (const auto& [key, value] : options_.settings) {
        plan.copy.definition.settings[key] = value;
        plan.copy.definition.inherited.erase(key);
    }
    plan.copy.source = saved.definition.name + " in backup " + joined(restored_.backups, " and ");
    if (options_.time) plan.copy.source += " at " + utc_text(*options_.time);
    if (options_.uses_record_time) plan.copy.source += " by record time";
    return plan;
}

Result<void> Restorer::plan_topics() {
    DLOG_TRY_ASSIGN(auto wanted, options_.selection.without_excluded(topic_names(manifest_)));
    // WireGuard peers are credentials, so they are restored only with the users, or by name.
    if (!wants_all_state() && std::ranges::count(options_.selection.topics, kTunnelTopicName) == 0)
        std::erase(wanted, kTunnelTopicName);
    DLOG_TRY_ASSIGN(const auto names, options_.selection.choose(wanted, "backup " + manifest_.id));
    if (!options_.new_name.empty() && (names.size() != 1 || options_.selection.is_all())) {
        return failed("only a single topic can be restored under a new name", "specify that topic");
    }
    std::map<std::string_view, const SavedTopic*> all;
    const std::set<std::string_view> kept(wanted.begin(), wanted.end());
    for (const SavedTopic& topic : manifest_.topics) {
        if (kept.contains(topic.definition.name)) all[topic.definition.name] = &topic;
    }
    std::map<std::string, Plan> plans;
    std::vector<TopicDefinition> order;
    const auto add = [&](const std::string& saved, const std::string& name, bool is_needed_only) {
        if (!all.contains(saved) || plans.contains(name)) return;
        Plan& plan = plans[name] = plan_of(*all.at(saved), name);
        plan.is_needed_only = is_needed_only;
        order.push_back(plan.copy.definition);
    };
    for (const std::string& name : names) {
        const std::string target = transfer::target_of(all.at(name)->definition);
        if (!options_.new_name.empty() && !target.empty()) {
            return failed(name +
                              " is a continuous query, and a second one would write each row to " +
                              target + " again",
                          "to inspect the saved rows, restore " + target + " under another name");
        }
        add(name, options_.new_name.empty() ? name : options_.new_name, false);
        // A mailbox is renamed with its tables, because they cannot be added by a later restore.
        const std::vector<std::string> parts = actor_topics_of(all.at(name)->definition);
        if (options_.new_name.empty() || parts.empty() || parts.front() != name) continue;
        for (const std::string& part : parts)
            add(part, options_.new_name + part.substr(name.size()), false);
    }
    for (std::size_t i = 0; i < order.size(); ++i) {
        const TopicDefinition& saved = plans.at(order[i].name).saved->definition;
        for (const std::string& needed : transfer::needed_topics(saved)) {
            if (!all.contains(needed)) continue;
            if (options_.selection.has_dependencies ||
                transfer::is_part_of(all.at(needed)->definition, saved.name)) {
                add(needed, restored_name(needed, saved.name, order[i].name), true);
            }
        }
    }
    transfer::sort_by_dependence(order);
    for (const TopicDefinition& one : order) {
        plans_.push_back(std::move(plans.at(one.name)));
        for (const SavedPartition& saved : plans_.back().saved->partitions) {
            if (saved.end <= kEndMax) continue;
            return failed(one.name + " ends at offset " + std::to_string(saved.end.value) +
                              ", but a restore supports offsets only up to " +
                              std::to_string(kEndMax.value),
                          "--exclude " + one.name + " restores the other topics");
        }
    }
    return {};
}

Task<Result<void>> Restorer::look_at_cluster() {
    DLOG_CO_TRY_ASSIGN(const auto present,
                       co_await transfer::list_topics(cluster_, cluster_.default_deadline()));
    DLOG_CO_TRY(co_await separate_from_renamed());
    for (Plan& plan : plans_) {
        const TopicDefinition& wanted = plan.copy.definition;
        if (std::ranges::binary_search(present, wanted.name)) DLOG_CO_TRY(co_await look_at(&plan));
        const std::size_t count = plan.saved->partitions.size();
        if (!plan.takes_records() || std::cmp_equal(count, wanted.partition_count)) continue;
        const std::string lack = "the backup has only " + std::to_string(count) + " of the " +
                                 std::to_string(wanted.partition_count) + " partitions of " +
                                 plan.saved->definition.name;
        if (!options_.allows_partial) {
            co_return failed(
                lack,
                "repeat --backup to add backups that have the others, or use --partial to "
                "leave the other partitions empty");
        }
        at_.observer.noted(lack + "; the others stay empty");
    }
    find_missing_dependencies(present);
    present_ = present;
    co_return {};
}

/// Hosts cannot tell that a mailbox and its tables are from different snapshots, and would lose or
/// repeat messages.
Result<void> Restorer::check_actor_types() {
    if (options_.allows_partial) return {};
    std::set<std::string_view> others(present_.begin(), present_.end());
    for (const Plan& plan : plans_) {
        if (plan.stage <= Stage::kPromoting) others.erase(plan.copy.definition.name);
    }
    for (const Plan& plan : plans_) {
        // An interrupted restore has passed this check, and may have promoted the other topics.
        if (plan.stage != Stage::kAbsent) continue;
        const bool has_one_time =
            options_.time ? !options_.uses_record_time &&
                                std::ranges::none_of(plan.endings, &Ending::is_by_record_time)
                          : restored_.backups.size() == 1;
        const std::vector<std::string> parts = actor_topics_of(plan.copy.definition);
        for (const std::string& part : parts) {
            if (has_one_time && !others.contains(part)) continue;
            return failed(
                "nothing was restored: the actor type " + parts.front() + " needs " +
                    joined(parts, ", ") + " at one snapshot, but " +
                    (has_one_time ? part + " exists"
                                  : "several backups or a cutoff by record time give none"),
                "restore the three together from one backup, leave them out with --exclude, or use "
                "--partial to accept that messages are lost or repeated");
        }
    }
    return {};
}

/// A copy is a new log if its original still exists under another name. Otherwise both would sign
/// checkpoints as the same log, and contradict each other.
Task<Result<void>> Restorer::separate_from_renamed() {
    DLOG_CO_TRY_ASSIGN(const auto present,
                       co_await cluster_.all_topics(cluster_.default_deadline()));
    std::set<TopicId> ids;
    for (const client::TopicInfoPtr& topic : present) ids.insert(topic->id);
    for (Plan& plan : plans_) {
        if (ids.contains(plan.copy.definition.id)) transfer::forget_origin(plan.copy.definition);
    }
    co_return {};
}

void Restorer::find_missing_dependencies(const std::vector<std::string>& present) {
    std::set<std::string_view> available(present.begin(), present.end());
    for (const Plan& plan : plans_) available.insert(plan.copy.definition.name);
    for (const Plan& plan : plans_) {
        if (plan.stage == Stage::kSkipped) continue;
        const TopicDefinition& saved = plan.saved->definition;
        const std::string& name = plan.copy.definition.name;
        for (const std::string& needed : transfer::needed_topics(saved)) {
            if (available.contains(restored_name(needed, saved.name, name))) continue;
            const std::string fact = name + " refers to " + needed;
            if (manifest_.find(needed) != nullptr) {
                restored_.shortfalls.push_back(
                    fact + ", which was not selected; select it too, or use --dependencies");
            } else if (manifest_.unselected.contains(needed) ||
                       manifest_.incomplete.contains(needed)) {
                restored_.shortfalls.push_back(
                    fact + ", which is not in this backup; restore it from another one");
            }
        }
    }
}

Task<Result<void>> Restorer::look_at(Plan* plan) {
    const TopicDefinition& wanted = plan->copy.definition;
    DLOG_CO_TRY_ASSIGN(
        const std::string source,
        co_await transfer::source_of(cluster_, wanted.name, cluster_.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const auto shape,
                       co_await cluster_.shape_of(wanted.name, cluster_.default_deadline()));
    if (source == plan->copy.source) {
        plan->stage = Stage::kBegun;
    } else if (source == plan->copy.source + std::string(client::kPromotingEnding)) {
        plan->stage = Stage::kPromoting;
    } else if (!source.empty()) {
        co_return reject_existing(*plan, " as a copy of " + source);
    } else if (shape->id == wanted.id ||
               std::cmp_not_equal(shape->partitions.size(), wanted.partition_count)) {
        co_return reject_existing(*plan, "");
    } else {
        plan->stage = Stage::kExisting;
    }
    co_return {};
}

Result<void> Restorer::reject_existing(Plan& plan, const std::string& why) {
    const std::string text = "topic " + plan.copy.definition.name + " exists" + why;
    if (!options_.skips_existing && !plan.is_needed_only) {
        return failed(text + ", and a restore overwrites nothing",
                      "--as NAME restores it under another name, --skip-existing restores the "
                      "other topics, and `dlog topic delete` removes it");
    }
    at_.observer.noted(text + ", and is left unchanged");
    plan.stage = Stage::kSkipped;
    return {};
}

std::vector<Part> Restorer::parts_of(bool (*is_wanted)(const Plan&)) {
    std::vector<Part> parts;
    for (Plan& plan : plans_) {
        if (!is_wanted(plan)) continue;
        for (std::size_t i = 0; i < plan.saved->partitions.size(); ++i)
            parts.emplace_back(&plan, i);
    }
    return parts;
}

Task<Result<void>> Restorer::plan_endings() {
    const auto parts = parts_of([](const Plan& plan) { return plan.stage != Stage::kSkipped; });
    std::vector<RestoredPartition> partitions;
    for (const auto& [plan, i] : parts)
        partitions.push_back({plan->saved, &plan->saved->partitions[i]});
    if (options_.time) at_.observer.began("searching", 0);
    const RestorePoint point{.time = options_.time, .uses_record_time = options_.uses_record_time};
    DLOG_CO_TRY_ASSIGN(auto endings, co_await find_endings(at_, std::move(partitions), point));
    for (std::size_t i = 0; i < parts.size(); ++i)
        parts[i].first->endings.push_back(std::move(endings[i]));
    for (Plan& plan : plans_) {
        if (plan.stage != Stage::kExisting) continue;
        DLOG_CO_TRY_ASSIGN(const bool is_finished, co_await has_ending(&plan));
        plan.stage = Stage::kFinished;
        if (!is_finished) DLOG_CO_TRY(reject_existing(plan, ""));
    }
    co_return {};
}

/// Returns true if an earlier restore has finished the topic. A finished topic no longer records
/// which backup it came from, so this compares its last batches with the saved ones.
Task<Result<bool>> Restorer::has_ending(const Plan* plan) {
    const TopicDefinition& topic = plan->copy.definition;
    if (plan->endings.empty()) co_return false;
    const std::vector<SavedTopic> asked(1, {topic, plan->saved->partitions});
    DLOG_CO_TRY_ASSIGN(Ranges ranges, co_await read_written_ranges(cluster_, &asked));
    bool has_same_batch = false;
    bool has_more = false;
    for (std::size_t i = 0; i < plan->endings.size(); ++i) {
        const Ending& ending = plan->endings[i];
        const std::int32_t number = plan->saved->partitions[i].number;
        const Range range = ranges.of[topic.name][number];
        if (range.end < ending.end) co_return false;
        has_more = has_more || range.end > ending.end;
        if (!ending.last || ending.last->end <= range.start) continue;
        DLOG_CO_TRY_ASSIGN(has_same_batch, co_await has_batch(cluster_, topic.name, number,
                                                              *ending.last, is_compacted(topic)));
        if (!has_same_batch) co_return false;
    }
    // Producers may have appended since the earlier restore. That is acceptable unless a point in
    // time was requested.
    co_return !has_more || (has_same_batch && !options_.time);
}

bool Restorer::wants_all_state() const {
    return options_.selection.is_all() && options_.wants_state;
}

/// Returns true if the cluster state (users, ACLs, keys, settings) must be restored. A verified
/// topic needs it for its signing key.
bool Restorer::needs_state() const {
    const auto is_verified = [](const Plan& plan) {
        return plan.takes_records() && plan.copy.definition.is_verified();
    };
    return manifest_.state && (wants_all_state() || std::ranges::any_of(plans_, is_verified));
}

/// Only a super user may restore a live view or an encrypted topic. The cluster also checks this,
/// but only after the restore has created the other topics.
Task<Result<void>> Restorer::check_privileges() {
    const auto guarded = std::ranges::find_if(plans_, [](const Plan& plan) {
        const TopicDefinition& topic = plan.copy.definition;
        return plan.takes_records() && (topic.runs_as_owner() || topic.is_encrypted());
    });
    if (guarded == plans_.end()) co_return {};
    DLOG_CO_TRY_ASSIGN(const client::CallerReport caller,
                       co_await client::describe_caller(cluster_, cluster_.default_deadline()));
    if (access::is_super_user(caller.privileges)) co_return {};
    const TopicDefinition& topic = guarded->copy.definition;
    co_return failed("nothing was restored: " + topic.name +
                         (topic.is_live()       ? " is a live view"
                          : topic.is_pipeline() ? " is a function or trigger"
                                                : " is encrypted") +
                         ", and only a super user may restore it",
                     "authenticate as one, or use --bootstrap unix:DATA_DIR/dlog.sock on a node");
}

/// Runs before the first topic is created, so `make_copy` need not check.
Task<Result<void>> Restorer::check_view_owners() {
    if (options_.trusts_view_owners || wants_all_state()) co_return {};
    for (const Plan& plan : plans_) {
        if (!plan.takes_records()) continue;
        DLOG_CO_TRY(co_await transfer::check_view_owner(cluster_, plan.copy.definition,
                                                        cluster_.default_deadline()));
    }
    co_return {};
}

Task<Result<void>> Restorer::check() {
    std::vector<Manifest> needed(1);
    // Require the keyrings even if the backup was created without secrets.
    needed.front().has_secrets = true;
    if (needs_state()) needed.front().state = manifest_.state;
    for (const Plan& plan : plans_) {
        if (!plan.takes_records()) continue;
        SavedTopic& topic = needed.front().topics.emplace_back(*plan.saved);
        // The commit index has been read by now, as far as it is needed.
        for (SavedPartition& saved : topic.partitions) saved.index.clear();
        // Segments after the cutoff need no check, except in a verified topic, whose signature
        // covers the whole tree.
        if (topic.definition.is_verified()) continue;
        for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
            std::erase_if(topic.partitions[i].segments, [&](const Segment& segment) {
                return segment.contents.first >= plan.endings[i].whole_end;
            });
        }
    }
    const Report report = co_await check_files(at_, &needed);
    if (report.findings.empty()) co_return {};
    std::string text = "nothing was restored, because backup " + manifest_.id + " is not intact:";
    for (std::size_t i = 0; i < std::min(report.findings.size(), kFindingsShownMax); ++i) {
        text += "\n  " + report.findings[i].error.text;
    }
    co_return failed(text,
                     "`dlog backup verify` lists all corrupt files and the intact backups; the "
                     "other topics can be restored by name");
}

Task<Result<void>> Restorer::write() {
    // Apply the ACLs first, so that no record is ever exposed to a user whom they deny.
    if (needs_state()) DLOG_CO_TRY(co_await apply_state());
    DLOG_CO_TRY(co_await stored::run_each(at_.ports.spawn, plans_.size(),
                                          [this](std::size_t i) { return make_copy(&plans_[i]); }));
    const auto parts = parts_of([](const Plan& plan) { return plan.takes_records(); });
    std::int64_t record_count = 0;
    for (const auto& [plan, i] : parts) {
        const Offset start = plan->saved->partitions[i].start;
        record_count += std::min<std::int64_t>(plan->endings[i].end.since(start), 1LL << 40);
    }
    at_.observer.began("restoring", record_count);
    DLOG_CO_TRY(co_await stored::run_each(at_.ports.spawn, parts.size(), [&](std::size_t k) {
        const auto [plan, i] = parts[k];
        return restore_partition(at_, cluster_, &plan->copy, &plan->saved->partitions[i],
                                 &plan->endings[i]);
    }));
    if (options_.wants_groups) DLOG_CO_TRY(co_await commit_groups());
    for (const Plan& plan : plans_) {
        if (plan.stage > Stage::kPromoting) continue;
        DLOG_CO_TRY_ASSIGN(const transfer::Promoted promoted,
                           co_await transfer::promote(cluster_, plan.copy.definition.name,
                                                      cluster_.default_deadline()));
        note(promoted.notes);
    }
    co_return co_await check_foreign_keys();
}

Task<Result<void>> Restorer::check_foreign_keys() {
    std::vector<RestoredTable> tables;
    for (const Plan& plan : plans_) {
        if (plan.stage == Stage::kSkipped) continue;
        tables.push_back({&plan.saved->definition, plan.copy.definition.name});
    }
    DLOG_CO_TRY_ASSIGN(const auto broken,
                       co_await restore_foreign_keys(at_, cluster_, &manifest_, std::move(tables)));
    restored_.shortfalls.insert(restored_.shortfalls.end(), broken.begin(), broken.end());
    co_return {};
}

Task<Result<void>> Restorer::apply_state() {
    DLOG_CO_TRY_ASSIGN(const Buffer text, co_await read_small(at_, *manifest_.state));
    DLOG_CO_TRY_ASSIGN(transfer::ClusterState state,
                       transfer::parse_cluster_state(as_text(text.view())));
    const auto is_own = [&](const auto& key) { return key.chain.contains(state.cluster_id); };
    if (state.signing_keys && std::ranges::none_of(*state.signing_keys, is_own)) {
        at_.observer.noted(
            "the backup lacks its cluster's signing key, as with an HSM: in another cluster, "
            "verified topics get a new log name and key");
    }
    if (wants_all_state()) {
        DLOG_CO_TRY_ASSIGN(const transfer::ClusterState present,
                           co_await transfer::read_cluster_state(
                               cluster_, cluster_.default_deadline(), state.has_secrets()));
        keep_present(state, present);
        if (!state.credentials) at_.observer.noted("the backup contains no user passwords");
    } else {
        state = {.cluster_id = state.cluster_id, .signing_keys = state.signing_keys};
    }
    DLOG_CO_TRY_ASSIGN(const transfer::AppliedState applied,
                       co_await transfer::apply_cluster_state(cluster_, std::move(state),
                                                              cluster_.default_deadline()));
    restored_.state_changes = applied.changes;
    note(applied.notes);
    if (applied.is_incomplete) {
        restored_.shortfalls.emplace_back(
            "some users, keys, ACLs, quotas or settings are not applied");
    }
    co_return {};
}

Task<Result<void>> Restorer::make_copy(Plan* plan) {
    if (!plan->takes_records()) co_return {};
    const Copy& copy = plan->copy;
    DLOG_CO_TRY_ASSIGN(
        const transfer::CreatedCopy created,
        co_await transfer::create_copy(cluster_, copy.definition, copy.source,
                                       cluster_.default_deadline(), {.trusts_view_owners = true}));
    note(created.notes);
    if (created.is_being_promoted) {
        plan->stage = Stage::kPromoting;
    } else if (copy.definition.is_encrypted()) {
        DLOG_CO_TRY_ASSIGN(Buffer keyring, co_await read_keyring(at_, plan->saved));
        DLOG_CO_TRY(co_await transfer::import_keyring(cluster_, copy.definition.name, copy.source,
                                                      std::move(keyring),
                                                      cluster_.default_deadline()));
    }
    co_return {};
}

Task<Result<void>> Restorer::commit_groups() {
    std::set<std::string_view> topics;
    for (const Plan& plan : plans_) {
        const std::string& name = plan.copy.definition.name;
        if (plan.takes_records() && name == plan.saved->definition.name) topics.insert(name);
    }
    std::map<std::string, std::map<std::pair<std::string, std::int32_t>, client::CommittedOffset>>
        offsets;
    std::map<std::string, transfer::Settings> settings;
    for (const transfer::GroupOffsets& group : manifest_.groups) {
        settings[group.group] = group.settings;
        for (const client::CommittedOffset& one : group.offsets) {
            if (topics.contains(one.topic)) offsets[group.group][{one.topic, one.partition}] = one;
        }
    }
    std::vector<transfer::GroupOffsets> groups;
    for (const auto& [group, by_partition] : offsets) {
        groups.push_back({.group = group, .settings = settings[group]});
        for (const auto& [partition, one] : by_partition) groups.back().offsets.push_back(one);
    }
    DLOG_CO_TRY_ASSIGN(const transfer::CommittedGroups committed,
                       co_await transfer::commit_group_offsets(cluster_, std::move(groups),
                                                               cluster_.default_deadline()));
    restored_.group_count = committed.groups;
    for (const std::string& one : committed.notes) restored_.shortfalls.push_back(one);
    co_return {};
}

void Restorer::note_surprises(const Plan& plan) {
    const TopicDefinition& topic = plan.copy.definition;
    const std::int64_t retention_ms = transfer::number_of(topic, "retention.ms").value_or(-1);
    const bool expires =
        retention_ms >= 0 && transfer::setting_of(topic, "cleanup.policy") != "compact";
    bool has_expired = false;
    bool lacks_time = false;
    for (std::size_t i = 0; i < plan.endings.size(); ++i) {
        const SavedPartition& saved = plan.saved->partitions[i];
        lacks_time = lacks_time || (options_.time && saved.start > Offset{0} &&
                                    plan.endings[i].end == saved.start);
        if (saved.segments.empty()) continue;
        const Timestamp newest = saved.segments.front().contents.time_max;
        has_expired = has_expired || (expires && newest != kNoTimestamp &&
                                      at_.ports.clock.wall_now().ms - newest.ms > retention_ms);
    }
    if (has_expired && metadata::protected_age_ms(topic.settings) == 0) {
        at_.observer.noted(topic.name + " has records that are older than its retention.ms, so " +
                           "the cluster deletes them soon; restore with -c retention.ms=-1 to " +
                           "keep them");
    }
    if (lacks_time && topic.settings.contains(schema::kPackSourceSetting)) {
        if (transfer::is_pack_topic(topic)) return;
        restored_.shortfalls.push_back(
            topic.name + " may also have samples that were written after that time, because they " +
            "were packed before the backup; restore an earlier backup with --backup to avoid them");
    } else if (lacks_time) {
        restored_.shortfalls.push_back(topic.name +
                                       ": the records of that time were deleted before the backup");
    }
}

void Restorer::note_inexact_endings(const Plan& plan) {
    const TopicDefinition& topic = plan.saved->definition;
    // Without commit timestamps, only the compaction lag tells whether records may be missing.
    const bool is_past_lag = options_.time && is_compacted(topic) &&
                             manifest_.started_at.ms - options_.time->ms >
                                 transfer::number_of(topic, "min.compaction.lag.ms").value_or(0);
    bool lacks_versions = false;
    std::optional<Timestamp> late_commit;
    for (std::size_t i = 0; i < plan.endings.size(); ++i) {
        const SavedPartition& saved = plan.saved->partitions[i];
        const Ending& ending = plan.endings[i];
        late_commit = std::max(late_commit, ending.late_commit);
        std::int64_t record_count = 0;
        for (const Segment& one : saved.segments) record_count += one.contents.record_count;
        const bool has_gaps = record_count < saved.end.since(saved.start);
        lacks_versions |= ending.is_by_record_time && is_past_lag && has_gaps;
        lacks_versions |=
            saved.cut && ending.whole_end == saved.end && may_lack_versions(saved, *saved.cut);
    }
    const std::string& name = plan.copy.definition.name;
    if (late_commit) {
        at_.observer.noted(name + " lacks records that were written before that time but have " +
                           "later commit timestamps, as after a crash or an election; --to " +
                           utc_text(*late_commit) + " includes the first of them");
    }
    if (lacks_versions) {
        restored_.shortfalls.push_back(
            name + " was compacted between the restored time and the end of the backup, so keys " +
            "that changed in between may be missing or have older values");
    }
    if (std::ranges::any_of(plan.endings, &Ending::may_divide_transaction)) {
        restored_.shortfalls.push_back(
            name + ": the target time falls within committed transactions, of which only the " +
            "earlier records are restored");
    }
}

void Restorer::note_record_time() {
    if (options_.uses_record_time) return;
    std::vector<std::string> names;
    for (const Plan& plan : plans_) {
        if (std::ranges::none_of(plan.endings, &Ending::is_by_record_time)) continue;
        names.push_back(names.size() < kFindingsShownMax ? plan.copy.definition.name
                                                         : "and others");
        if (names.size() > kFindingsShownMax) break;
    }
    if (names.empty()) return;
    at_.observer.noted("the backup has no commit timestamps of that time for " + joined(names) +
                       ", so each partition ends before its first record with a later timestamp");
}

/// The original topic may be gone, and with it the only way to look up its subjects.
void Restorer::note_missing_schemas() {
    const std::string registry(kSchemasTopicName);
    if (manifest_.find(registry) == nullptr && !manifest_.unselected.contains(registry)) return;
    if (std::ranges::count(restored_.topics, registry, &RestoredTopic::name) > 0) return;
    const std::string name = options_.new_name.empty() ? "TOPIC" : options_.new_name;
    at_.observer.noted(
        "the topic _schemas is not restored; a record with a schema id can be decoded only if this "
        "cluster has its schema with the same id under the subject " +
        name + "-key or " + name + "-value");
}

void Restorer::note(const transfer::Notes& notes) {
    for (const std::string& one : notes) at_.observer.noted(one);
}

}  // namespace

Task<Result<Restored>> restore(Destination at, client::Cluster& cluster, RestoreOptions options) {
    // With any other client id, the broker would return decrypted batches, whose CRCs differ from
    // the saved ones.
    DLOG_ASSERT(cluster.config().connection.client_id == transfer::kCopyClientId);
    Restorer restorer(at, cluster, std::move(options));
    co_return co_await restorer.run();
}

}  // namespace dlog::backup
