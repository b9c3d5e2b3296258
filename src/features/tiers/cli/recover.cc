// `dlog tier recover`:
// 1. Choose the source cluster and its topics, and read their manifests.
// 2. Create each topic as a copy with `remote.source`. Its leaders then follow the manifests.
// 3. Wait until they have reached the offsets of step 1.
// 4. Unless --read-only is given, pin the source's segments, and promote the topics.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "access/caller_text.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/split.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/stores/destination.h"
#include "cli/exit_code.h"
#include "cli/progress.h"
#include "cli/settings.h"
#include "cli/table.h"
#include "client/admin/access.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "client/partition_text.h"
#include "client/ranges.h"
#include "metadata/copy_origin.h"
#include "metadata/settings/tiering.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "schema/authors.h"
#include "schema/sequence.h"
#include "tiers/cli/handlers.h"
#include "tiers/cli/inventory.h"
#include "tiers/node/coordinator/list_objects.h"
#include "transfer/copied_settings.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"
#include "transfer/stored/background.h"
#include "transfer/stored/selection.h"

namespace dlog::cli {

using port::Task;
using transfer::TopicDefinition;

namespace {

/// The stored state of one topic, and the progress of its recovery.
struct TierPlan {
    enum class Stage : std::uint8_t { kAbsent, kFollowing, kPromoting, kRecovered };
    struct Range {
        Offset start;
        Offset end;
    };

    const StoredTopic* stored = nullptr;
    TopicDefinition definition = {};
    std::map<std::int32_t, Range> ranges = {};  ///< Of the partitions that have a manifest.
    std::int64_t offset_count = 0;
    std::uint64_t size_bytes = 0;
    Timestamp written = kNoTimestamp;  ///< The time of the newest partition manifest.
    /// Why the topic cannot be recovered, with the next step.
    std::string obstacle = {};
    bool is_deleted = false;
    Stage stage = Stage::kAbsent;

    [[nodiscard]] bool is_dropped() const { return stored->manifest->visibility != 0; }
    [[nodiscard]] bool is_downloaded() const {
        return transfer::setting_of(definition, "cleanup.policy").contains("compact");
    }
};

TopicDefinition recovered_definition(const StoredTopic& stored, const transfer::Settings& changes) {
    const tiers::TopicManifest& manifest = *stored.manifest;
    TopicDefinition topic{
        .name = manifest.name,
        .id = stored.source.topic_id,
        .partition_count = manifest.partition_count,
        .replication_factor = static_cast<std::int16_t>(manifest.replication_factor),
        .settings = manifest.settings,
        .catalog = transfer::CatalogFields{.first_name = manifest.first_name,
                                           .owner = manifest.owner,
                                           .start_offsets = manifest.start_offsets}};
    std::erase_if(topic.settings, [](const auto& one) {
        return transfer::is_local_setting(one.first, one.second);
    });
    for (const auto& [name, value] : changes) topic.settings[name] = value;
    // These are checked against each other, so they must be present when the topic is created.
    for (const auto& [name, value] : manifest.inherited) {
        if (name.contains("retention.")) topic.settings.emplace(name, value);
    }
    for (const std::string_view name : transfer::kInheritedSettings) {
        if (topic.settings.contains(name)) continue;
        const auto found = manifest.inherited.find(name);
        topic.inherited.emplace(name,
                                found != manifest.inherited.end()
                                    ? std::string_view(found->second)
                                    : metadata::find_topic_config(name)->definition.default_value);
    }
    topic.settings[std::string(metadata::kRemoteSourceSetting)] = stored.source.text();
    // The original log may have signed records that were not uploaded, so its name is not reused.
    if (topic.is_verified()) topic.settings.erase(std::string(metadata::kMirrorOriginSetting));
    return topic;
}

/// The store has no hashes, so a Merkle tree can only be rebuilt from all of its records.
std::string_view tree_obstacle_of(const TierPlan& plan, bool is_read_only) {
    if (plan.is_downloaded()) return "compaction removes records";
    const auto is_trimmed = [](const auto& one) { return one.second.start > Offset{0}; };
    if (std::ranges::any_of(plan.ranges, is_trimmed)) return "its first records were deleted";
    return is_read_only ? "the source of a read-only topic may delete records at any time" : "";
}

std::string obstacle_of(const TierPlan& plan, const Invocation& invocation) {
    const TopicDefinition& topic = plan.definition;
    if (!metadata::check_topic_name(topic.name) || !topic_properties(topic.name).is_copied ||
        !metadata::check_topic_name(topic.catalog->first_name)) {
        return "its manifest has an invalid or internal name";
    }
    if (topic.is_encrypted()) {
        return "it is encrypted, and keyrings are never uploaded; restore it from a backup";
    }
    if (const std::string_view reason = tree_obstacle_of(plan, invocation.is_on("read-only"));
        topic.is_verified() && !reason.empty()) {
        return "its Merkle tree cannot be rebuilt, because " + std::string(reason) +
               "; restore it from a backup, or recover it without proofs with "
               "-c verification=false";
    }
    if (topic.name == kTunnelTopicName) {
        return "its records are credentials, and those in the tier may have been revoked; add the "
               "peers again";
    }
    if (topic.runs_as_owner()) {
        return "it is a live view, function or trigger, whose progress may be ahead of its "
               "recovered inputs; create it again";
    }
    if (topic.settings.contains(schema::kSequenceSetting) && !invocation.is_on("read-only")) {
        return "it is a sequence, and could repeat values that the recovered rows have; create it "
               "again with CREATE SEQUENCE, and a START beyond those values";
    }
    for (std::int32_t i = 0; i < topic.partition_count && !invocation.is_on("partial"); ++i) {
        if (plan.ranges.contains(i)) continue;
        return tiers::partition_manifest_prefix(plan.stored->owner(i)) +
               " has no valid manifest; --partial leaves that partition empty";
    }
    return {};
}

Task<stored::Result<void>> read_tier_range(stored::Destination at, TierPlan* plan,
                                           std::int32_t number) {
    DLOG_CO_TRY_ASSIGN(const auto newest, co_await tiercoordinator::read_partition_manifest(
                                              &at.store, plan->stored->owner(number)));
    for (const std::string& name : newest.skipped) {
        at.observer.noted("skipped the corrupt manifest " + name);
    }
    if (!newest.manifest) co_return {};
    const tiers::SegmentList& list = newest.manifest->list;
    if (list.end > tierrecovery::kSourceEndMax) {
        plan->obstacle = newest.name + " has too high an end offset";
        co_return {};
    }
    const Offset start = std::clamp(plan->definition.truncated_end(number), list.start, list.end);
    plan->ranges[number] = {start, list.end};
    plan->offset_count += std::min(list.end.since(start), INT64_MAX - plan->offset_count);
    plan->size_bytes += list.total().log_bytes;
    plan->written = std::max(plan->written, newest.manifest->written);
    plan->is_deleted = plan->is_deleted || list.is_retired();
    co_return {};
}

/// Returns the selected topics of `cluster`, or of all clusters if it is empty, without the deleted
/// ones.
Task<stored::Result<std::vector<TierPlan>>> plan_recovery(stored::Destination at,
                                                          const Invocation* invocation,
                                                          const Inventory* inventory,
                                                          transfer::Settings changes,
                                                          std::string cluster) {
    const stored::Selection selection{.excluded = invocation->all("exclude")};
    std::vector<TierPlan> plans;
    std::vector<std::pair<std::size_t, std::int32_t>> partitions;
    for (const StoredTopic& stored : inventory->topics) {
        if (!cluster.empty() && stored.source.cluster_id != cluster) continue;
        DLOG_CO_TRY_ASSIGN(const auto kept, selection.without_excluded({stored.name()}));
        if (kept.empty() || !is_selected(*invocation, stored)) continue;
        if (!stored.is_tiered()) continue;
        for (std::int32_t i = 0; i < stored.manifest->partition_count; ++i)
            partitions.emplace_back(plans.size(), i);
        plans.push_back({.stored = &stored, .definition = recovered_definition(stored, changes)});
    }
    DLOG_CO_TRY(co_await stored::run_each(at.ports.spawn, partitions.size(), [&](std::size_t i) {
        return read_tier_range(at, &plans[partitions[i].first], partitions[i].second);
    }));
    std::erase_if(plans, [](const TierPlan& plan) { return plan.is_deleted; });
    for (TierPlan& plan : plans) {
        if (plan.obstacle.empty()) plan.obstacle = obstacle_of(plan, *invocation);
    }
    co_return plans;
}

/// True if the topic is recovered only when it is named by its id: it was dropped, or a later
/// manifest has its name. A cluster can be lost before it has marked a topic as deleted.
bool is_superseded(const Inventory& inventory, const TierPlan& plan) {
    const StoredTopic& mine = *plan.stored;
    return plan.is_dropped() || std::ranges::any_of(inventory.topics, [&](const StoredTopic& one) {
               return one.source.cluster_id == mine.source.cluster_id && one.manifest &&
                      one.manifest->visibility == 0 && one.manifest->name == mine.manifest->name &&
                      one.manifest->written > mine.manifest->written;
           });
}

StoreOutput plans_output(const std::vector<TierPlan>& plans,
                         const std::function<std::string(const TierPlan&)>& state_of) {
    std::map<std::string, std::vector<std::vector<std::string>>> clusters;
    std::vector<std::string> values;
    for (const TierPlan& plan : plans) {
        const StoredTopic& stored = *plan.stored;
        auto& rows = clusters[stored.source.cluster_id];
        if (rows.empty()) {
            rows.push_back({"topic", "id", "partitions", "offsets", "size", "as of", "state"});
        }
        const std::string partitions = std::to_string(plan.definition.partition_count);
        const std::string time = plan.written == kNoTimestamp ? "-" : utc_text(plan.written);
        rows.push_back({stored.name(), stored.id_text(), partitions,
                        std::to_string(plan.offset_count), size_text(plan.size_bytes), time,
                        state_of(plan)});
        values.push_back(json_object({{"cluster", json_string(stored.source.cluster_id)},
                                      {"name", json_string(stored.name())},
                                      {"id", json_string(stored.id_text())},
                                      {"partitions", partitions},
                                      {"offsets", std::to_string(plan.offset_count)},
                                      {"bytes", std::to_string(plan.size_bytes)},
                                      {"as_of", time == "-" ? "null" : json_string(time)},
                                      {"state", json_string(state_of(plan))}}));
    }
    StoreOutput output{.text = "", .json = json_array(values)};
    for (auto& [cluster, rows] : clusters) {
        output.text += "cluster " + cluster + '\n' + table_text(std::move(rows));
    }
    return output;
}

/// Anybody who can write to the store can name any user as the author of any SQL.
void note_authors(stored::Destination at, const TierPlan& plan) {
    std::set<std::string> authors;
    for (const std::string_view line :
         split_at(transfer::value_in(plan.definition.settings, schema::kAuthorsSetting), '\n')) {
        if (line.contains(' ')) authors.insert(printable(line.substr(line.find(' ') + 1)));
    }
    authors.erase(std::string(schema::kUnknownAuthor));
    if (authors.empty()) return;
    at.observer.noted("topic " + plan.stored->name() +
                      " has a view or column defaults that may use the privileges of " +
                      joined(authors, ", ") +
                      "; if others can write to the store, review them, or revoke that with "
                      "-c sql.authors=");
}

/// Returns false if the store has records of a selected topic, but no manifest that names it.
bool note_nameless(stored::Destination at, const Invocation& invocation, const Inventory& inventory,
                   const std::string& cluster) {
    bool is_complete = true;
    for (const StoredTopic& stored : inventory.topics) {
        if (!stored.source.cluster_id.starts_with(cluster) || !is_selected(invocation, stored))
            continue;
        for (const std::string& name : stored.corrupt) {
            at.observer.noted("skipped the corrupt manifest " + name);
        }
        if (stored.manifest || !stored.has_records) continue;
        at.observer.noted(stored.source.text() +
                          " has no valid topic manifest, and cannot be recovered");
        is_complete = false;
    }
    return is_complete;
}

Task<StoreResult> show_store(stored::Destination at, const Invocation* invocation,
                             transfer::Settings changes) {
    DLOG_CO_TRY_ASSIGN(const Inventory inventory, co_await take_inventory(at, invocation));
    DLOG_CO_TRY_ASSIGN(const auto plans,
                       co_await plan_recovery(at, invocation, &inventory, changes, ""));
    (void)note_nameless(at, *invocation, inventory, "");
    for (const TierPlan& plan : plans) note_authors(at, plan);
    co_return plans_output(plans, [&](const TierPlan& plan) -> std::string {
        if (!plan.obstacle.empty()) return "not recoverable: " + plan.obstacle;
        return is_superseded(inventory, plan) ? "dropped: recoverable by its id" : "recoverable";
    });
}

class TierRecovery {
  public:
    TierRecovery(stored::Destination at, client::Cluster& cluster, const Invocation& invocation)
        : at_(at), cluster_(cluster), invocation_(invocation) {}

    Task<StoreResult> run(transfer::Settings changes) {
        DLOG_CO_TRY_ASSIGN(const auto caller,
                           co_await client::describe_caller(cluster_, deadline()));
        if (!access::is_super_user(caller.privileges)) {
            co_return stored::failed(
                "only a super user may recover topics",
                "authenticate as one, or use --bootstrap unix:DATA_DIR/dlog.sock on a node");
        }
        DLOG_CO_TRY_ASSIGN(inventory_, co_await take_inventory(at_, &invocation_));
        DLOG_CO_TRY_ASSIGN(own_id_, co_await transfer::read_cluster_id(cluster_, deadline()));
        DLOG_CO_TRY_ASSIGN(const std::string source, choose_cluster());
        DLOG_CO_TRY_ASSIGN(plans_,
                           co_await plan_recovery(at_, &invocation_, &inventory_, changes, source));
        is_complete_ = note_nameless(at_, invocation_, inventory_, source);
        DLOG_CO_TRY(choose_topics(source));
        DLOG_CO_TRY(co_await look_at_cluster());
        DLOG_CO_TRY(co_await for_each_plan(&TierRecovery::create));
        const auto filled = co_await for_each_plan(&TierRecovery::await_filled);
        if (lacks_source_) DLOG_CO_TRY(co_await delete_created());
        DLOG_CO_TRY(filled);
        const bool is_read_only = invocation_.is_on("read-only");
        if (!is_read_only) DLOG_CO_TRY(co_await for_each_plan(&TierRecovery::promote));
        note_losses(source, is_read_only);
        StoreOutput output = plans_output(plans_, [&](const TierPlan& plan) {
            if (plan.stage == TierPlan::Stage::kRecovered) return "already recovered";
            return is_read_only ? "read-only" : "recovered";
        });
        output.exit_code = is_complete_ ? kOk : kFailed;
        co_return output;
    }

  private:
    [[nodiscard]] Instant deadline() const { return cluster_.default_deadline(); }
    void note(const transfer::Notes& notes) const {
        for (const std::string& one : notes) at_.observer.noted(one);
    }

    Task<stored::Result<void>> for_each_plan(
        Task<stored::Result<void>> (TierRecovery::*step)(TierPlan*)) {
        co_return co_await stored::run_each(at_.ports.spawn, plans_.size(), [&](std::size_t i) {
            return (this->*step)(&plans_[i]);
        });
    }

    /// This cluster is a source only on request, for the topics that its controllers have lost.
    [[nodiscard]] stored::Result<std::string> choose_cluster() const {
        std::set<std::string> ids;
        for (const StoredTopic& topic : inventory_.topics) {
            if (is_selected(invocation_, topic)) ids.insert(topic.source.cluster_id);
        }
        if (ids.contains(invocation_.option("cluster"))) return invocation_.option("cluster");
        ids.erase(own_id_);
        if (ids.size() == 1) return *ids.begin();
        if (ids.empty()) {
            return stored::failed("these topics belong to the cluster " + own_id_ + " itself",
                                  "use --bootstrap to connect to the new cluster");
        }
        return stored::failed(
            at_.store.location() + " has topics of several clusters: " + joined(ids, ", "),
            "choose one with --cluster; --dry-run shows their topics");
    }

    [[nodiscard]] stored::Result<void> choose_topics(const std::string& source) {
        const auto words = std::span(invocation_.arguments).subspan(1);
        std::erase_if(plans_, [&](const TierPlan& plan) {
            const auto is_id = [&](const std::string& word) {
                return word != plan.stored->name() && plan.stored->is_called(word);
            };
            // This cluster is going to delete the objects of its own dropped topics.
            return is_superseded(inventory_, plan) &&
                   (source == own_id_ || std::ranges::none_of(words, is_id));
        });
        for (const std::string& word : words) {
            if (std::ranges::none_of(plans_,
                                     [&](auto& one) { return one.stored->is_called(word); })) {
                return stored::failed("the cluster " + source + " has no tiered topic " + word,
                                      "--dry-run lists its topics, and the ids of dropped ones");
            }
        }
        std::set<std::string> names;
        for (const TierPlan& plan : plans_) {
            if (names.insert(plan.definition.name).second) continue;
            return stored::failed("several selected topics have the name " + plan.stored->name(),
                                  "name one of them by its id; --dry-run lists the ids");
        }
        if (plans_.empty())
            return stored::failed("the cluster " + source + " has no topic to recover");
        return {};
    }

    /// Finds how far earlier runs came. It fails before any change if a name is taken.
    Task<stored::Result<void>> look_at_cluster() {
        DLOG_CO_TRY_ASSIGN(const auto topics, co_await cluster_.all_topics(deadline()));
        std::vector<std::string> names;
        for (const TierPlan& plan : plans_) {
            if (plan.obstacle.empty()) names.push_back(plan.definition.name);
        }
        DLOG_CO_TRY_ASSIGN(const auto found,
                           co_await transfer::describe_all(
                               cluster_, client::ConfigTarget::Kind::kTopic, names, deadline()));
        std::set<TopicId> ids;
        for (const client::TopicInfoPtr& topic : topics) {
            present_.insert(topic->name);
            ids.insert(topic->id);
        }
        std::erase_if(plans_, [&](const TierPlan& plan) {
            if (ids.contains(plan.definition.id)) {
                at_.observer.noted(
                    "topic " + plan.stored->name() +
                    " still exists here, and can be recovered only on another cluster");
                return true;
            }
            if (plan.obstacle.empty()) return false;
            at_.observer.noted("topic " + plan.stored->name() +
                               " is not recovered: " + plan.obstacle);
            is_complete_ = false;
            return true;
        });
        for (TierPlan& plan : plans_) {
            present_.insert(plan.definition.name);
            const auto described = found.find(plan.definition.name);
            if (described == found.end()) continue;
            const transfer::Settings& own = described->second.own;
            const tierrecovery::Source& source = plan.stored->source;
            if (transfer::value_in(own, metadata::kRemoteSourceSetting) != source.text()) {
                co_return stored::failed(
                    "nothing was recovered: topic " + plan.definition.name + " exists",
                    "leave it out with --exclude, or remove it with `dlog topic delete`");
            }
            const std::string_view copied = transfer::value_in(own, client::kMirrorSourceSetting);
            plan.stage = copied == source.mirror_source()             ? TierPlan::Stage::kFollowing
                         : copied.starts_with(source.mirror_source()) ? TierPlan::Stage::kPromoting
                                                                      : TierPlan::Stage::kRecovered;
        }
        co_return {};
    }

    Task<stored::Result<void>> create(TierPlan* plan) {
        if (plan->stage > TierPlan::Stage::kFollowing) co_return {};
        note_authors(at_, *plan);
        DLOG_CO_TRY_ASSIGN(
            const auto created,
            co_await transfer::create_copy(cluster_, plan->definition,
                                           plan->stored->source.mirror_source(), deadline()));
        note(created.notes);
        if (created.is_being_promoted) plan->stage = TierPlan::Stage::kPromoting;
        co_return {};
    }

    /// Fails if no partition makes progress for --timeout-ms.
    Task<stored::Result<void>> await_filled(TierPlan* plan) {
        if (plan->stage > TierPlan::Stage::kFollowing) co_return {};
        const std::string& name = plan->definition.name;
        const client::TopicSizes sizes{{name, plan->definition.partition_count}};
        std::vector<client::CopyAppend> queries;
        for (std::int32_t i = 0; i < plan->definition.partition_count; ++i) {
            queries.push_back(
                {.topic = name, .partition = i, .source = plan->stored->source.mirror_source()});
        }
        std::vector<Offset> last_ends;
        for (Instant limit = deadline();;) {
            DLOG_CO_TRY_ASSIGN(const auto ranges,
                               co_await client::query_ranges(
                                   cluster_, {.topics = sizes, .wants_tier = true}, deadline()));
            const auto copies = co_await client::append_copies(cluster_, queries, deadline());
            std::vector<Offset> ends;
            std::string lag;
            for (const auto& [number, wanted] : plan->ranges) {
                const auto& copy = copies[static_cast<std::size_t>(number)];
                const auto& status = ranges.at(name)[static_cast<std::size_t>(number)].tier;
                ends.push_back(copy ? copy->end : kNoOffset);
                const bool is_listed = plan->is_downloaded() || wanted.start == wanted.end ||
                                       (status && status->uploaded_end >= wanted.end.value);
                if (copy && copy->end >= wanted.end && copy->start >= wanted.start && is_listed)
                    continue;
                lag = client::partition_text(name, number) + " has not reached offset " +
                      std::to_string(wanted.end.value);
                if (!copy) lag += ": " + copy.error().text();
                if (status && !status->error.empty()) lag += ": " + status->error;
                if (!lag.contains(tierrecovery::kNoSourceText)) continue;
                lacks_source_ = true;
                co_return stored::failed(lag, "every node needs the same --tier as this command");
            }
            if (lag.empty()) co_return {};
            if (ends != std::exchange(last_ends, ends)) limit = deadline();
            if (!co_await cluster_.wait(milliseconds(100), limit)) {
                co_return stored::failed(lag,
                                         "the nodes keep trying, and the topics stay read-only; "
                                         "run the command again once the cause is fixed");
            }
        }
    }

    /// Deletes the topics of this run, which are still read-only, because they cannot be filled.
    Task<stored::Result<void>> delete_created() {
        std::vector<std::string> names;
        for (const TierPlan& plan : plans_) {
            if (plan.stage == TierPlan::Stage::kAbsent) names.push_back(plan.definition.name);
        }
        if (names.empty()) co_return {};
        DLOG_CO_TRY_ASSIGN(const auto outcomes,
                           co_await client::delete_topics(cluster_, std::move(names), deadline()));
        for (const client::TopicOutcome& outcome : outcomes) {
            if (outcome.result) continue;
            at_.observer.noted("cannot delete the incomplete topic: " +
                               outcome.result.error().text());
        }
        co_return {};
    }

    Task<stored::Result<void>> promote(TierPlan* plan) {
        if (plan->stage == TierPlan::Stage::kRecovered) co_return {};
        for (const auto& [number, range] : plan->ranges) co_await pin(plan, number, range.end);
        DLOG_CO_TRY_ASSIGN(const auto promoted,
                           co_await transfer::promote(cluster_, plan->definition.name, deadline()));
        note(promoted.notes);
        // A running source may have uploaded more meanwhile.
        for (std::int32_t i = 0; i < std::ssize(promoted.copied_ends); ++i) {
            const Offset end = promoted.copied_ends[static_cast<std::size_t>(i)];
            if (!plan->ranges.contains(i) || end > plan->ranges[i].end) co_await pin(plan, i, end);
        }
        co_return {};
    }

    /// A store that rejects the pin must not prevent a recovery.
    Task<void> pin(const TierPlan* plan, std::int32_t number, Offset end) {
        if (end == Offset{0} || plan->is_downloaded()) co_return;
        const auto pinned = co_await tiercoordinator::write_pin(
            &at_.store, plan->stored->owner(number), end, own_id_);
        if (pinned) co_return;
        at_.observer.noted(
            client::partition_text(plan->definition.name, number) +
            " is not pinned, so its old cluster must not run again: " + pinned.error().text);
        is_complete_ = false;
    }

    void note_losses(const std::string& source, bool is_read_only) const {
        for (const TierPlan& plan : plans_) {
            const std::string topic = "topic " + plan.definition.name;
            for (const std::string& needed : transfer::needed_topics(plan.definition)) {
                if (present_.contains(needed)) continue;
                at_.observer.noted(topic + " refers to " + printable(needed) +
                                   ", which is not recovered");
            }
            if (plan.definition.is_verified()) {
                at_.observer.noted(topic +
                                   " has proofs once its history is hashed, with the same Merkle "
                                   "roots, but under a new log name and this cluster's key");
            }
        }
        if (is_read_only || plans_.empty()) return;
        at_.observer.noted(
            "the store does not have records that were not uploaded yet, untiered topics, consumer "
            "group offsets, users, ACLs or keyrings, and a transaction may be recovered in part");
        at_.observer.noted("the topics read their history from " + source +
                           "/ in the store; the pins in pins/" + source +
                           "/ stop that cluster from deleting it until it has expired here");
    }

    const stored::Destination at_;
    client::Cluster& cluster_;
    const Invocation& invocation_;
    Inventory inventory_;
    std::string own_id_;
    std::vector<TierPlan> plans_;
    std::set<std::string> present_;  ///< The topics of the cluster after the recovery.
    bool is_complete_ = true;
    bool lacks_source_ = false;  ///< A node has another store.
};

Task<StoreResult> recover_topics(stored::Destination at, client::Cluster& cluster,
                                 const Invocation* invocation, transfer::Settings changes) {
    TierRecovery recovery(at, cluster, *invocation);
    co_return co_await recovery.run(std::move(changes));
}

}  // namespace

int tier_recover(const Invocation& invocation) {
    transfer::Settings changes;
    for (const std::string& text : invocation.all("config")) {
        const auto setting = parse_setting("config", text);
        if (!setting) return tell(kUsage, setting.error());
        const std::string& name = setting->first;
        if (name.starts_with("mirror.") || name == metadata::kRemoteSourceSetting ||
            name == metadata::kRemoteStorageSetting || name == "cleanup.policy" ||
            name == "encryption") {
            return tell(kUsage, "--config cannot override " + name);
        }
        changes[name] = setting->second;
    }
    if (invocation.is_on("dry-run")) {
        return run_alone(invocation, [&](auto at) { return show_store(at, &invocation, changes); });
    }
    return run_session(invocation, [&](Session& session) {
        return run_as_copier(session, &invocation, [&](auto at, client::Cluster& cluster) {
            return recover_topics(at, cluster, &invocation, changes);
        });
    });
}

}  // namespace dlog::cli
