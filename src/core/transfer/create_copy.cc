/// Creates a mirror or restored topic, or updates the partitions and settings of an existing one.
#include <algorithm>
#include <optional>
#include <utility>

#include "access/caller_text.h"
#include "base/assert.h"
#include "base/hash_ranges.h"
#include "base/rank.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "client/admin/access.h"
#include "client/admin/admin.h"
#include "client/admin/topic_check.h"
#include "client/copies.h"
#include "client/outcome.h"
#include "metadata/config_definition.h"
#include "metadata/copy_origin.h"
#include "metadata/settings/retention_lock.h"
#include "protocol/messages/create_topics.h"
#include "schema/external.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "transfer/access_plan.h"
#include "transfer/catalog.h"
#include "transfer/copied_settings.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"
#include "transfer/topics.h"

namespace dlog::transfer {

using client::SettingChange;
using port::Task;
using protocol::ErrorCode;

namespace {

using Changes = std::vector<SettingChange>;

/// Without one of these settings, the copied records would be misinterpreted or deleted early.
/// Without `sql.authors`, views and defaults would run with the privileges of the copying user.
constexpr std::string_view kEssential[] = {"compaction.strategy",
                                           "compaction.strategy.field",
                                           "compaction.strategy.header",
                                           "compaction.strategy.rule",
                                           "cleanup.policy",
                                           "constraints",
                                           "debezium.decimals",
                                           "debezium.time.unit",
                                           "encryption",
                                           "external.definition",
                                           "format",
                                           "indexes",
                                           "key.format",
                                           "kind",
                                           "lease.table",
                                           "legal.hold",
                                           "live.inputs",
                                           "live.owner",
                                           "live.query",
                                           "metrics.pack.after.ms",
                                           "metrics.pack.source",
                                           "mirror.origin",
                                           "mirror.source",
                                           "model",
                                           "partition.ranges",
                                           "partitioning",
                                           "pipeline.definition",
                                           "pipeline.owner",
                                           "retention.bytes",
                                           "retention.lock.ms",
                                           "retention.lock.until",
                                           "retention.ms",
                                           "schema",
                                           "sequence",
                                           "sql.authors",
                                           "sql.dependencies",
                                           "sql.object",
                                           "tunnel.peers",
                                           "verification",
                                           "view"};

constexpr std::string_view kMinInsync = "min.insync.replicas";

bool is_among(std::span<const std::string_view> names, std::string_view name) {
    return std::ranges::find(names, name) != names.end();
}

std::optional<CompactionStrategy> strategy_in(const Settings& settings) {
    return parse_strategy(
        value_in(settings, kStrategySetting), value_in(settings, kStrategyHeaderSetting),
        value_in(settings, kStrategyFieldSetting), value_in(settings, kStrategyRuleSetting));
}

std::string kind_that_runs(const TopicDefinition& topic) {
    return topic.is_live() ? "live view" : "function or trigger";
}

/// The state of one `create_copy` call. Its methods never run concurrently.
class CopyMaker {
  public:
    CopyMaker(client::Cluster& cluster, TopicDefinition definition, std::string source,
              Instant deadline, CopyOptions options)
        : cluster_(cluster),
          wanted_(std::move(definition)),
          source_(std::move(source)),
          deadline_(deadline),
          options_(options) {
        complete_authors(wanted_.settings);
    }

    Task<Result<CreatedCopy>> run() {
        if (options_.creates_hidden) {
            DLOG_CO_TRY(co_await create());
            co_return std::move(outcome_);
        }
        const std::vector<std::string> names(1, wanted_.name);
        DLOG_CO_TRY_ASSIGN(auto found,
                           co_await describe_all(cluster_, target().kind, names, deadline_));
        if (found.empty()) {
            if (!options_.keeps_definition) DLOG_CO_TRY(co_await create());
            DLOG_CO_TRY_ASSIGN(found[wanted_.name],
                               co_await describe_topic(cluster_, wanted_.name, deadline_));
        }
        const Described& present = found.begin()->second;
        const std::string_view source = value_in(present.own, client::kMirrorSourceSetting);
        if (source == source_ + std::string(client::kPromotingEnding) &&
            !options_.converts_existing) {
            co_return CreatedCopy{.is_being_promoted = true};
        }
        if (source != source_ && !options_.converts_existing) co_return exists_already(source);
        DLOG_CO_TRY(check_kind(present.own));
        DLOG_CO_TRY(co_await check_pipeline_owner(&present.own));
        DLOG_CO_TRY(co_await update(present));
        co_return std::move(outcome_);
    }

  private:
    [[nodiscard]] client::ConfigTarget target() const {
        return {.kind = client::ConfigTarget::Kind::kTopic, .name = wanted_.name};
    }
    [[nodiscard]] std::string subject() const { return "topic " + printable(wanted_.name); }
    /// A renamed topic is created hidden under its first name, and so keeps its origin.
    [[nodiscard]] const std::string& first_name() const {
        return wanted_.catalog ? wanted_.catalog->first_name : wanted_.name;
    }
    [[nodiscard]] bool starts_hidden() const {
        return options_.creates_hidden || first_name() != wanted_.name;
    }
    void note(const std::string& text) { outcome_.notes.push_back(subject() + ": " + text); }

    [[nodiscard]] std::unexpected<client::Error> exists_already(std::string_view source) const {
        auto error = refused(subject() + " already exists, and is " +
                             (source.empty() ? "not a copy" : "a copy of " + printable(source)));
        error.error().code = ErrorCode::kTopicAlreadyExists;
        return error;
    }

    [[nodiscard]] Result<void> check_kind(const Settings& present) const {
        std::string_view other;
        if (is_encrypted(present) != wanted_.is_encrypted()) other = "encryption";
        if (is_verified(present) != wanted_.is_verified()) other = "verification";
        const std::string_view query = schema::kLiveQuerySetting;
        // A replaced query is copied too, unless it would run with another user's privileges.
        const std::string_view owner = schema::kLiveOwnerSetting;
        if (value_in(present, query) != value_in(wanted_.settings, query) &&
            (!wanted_.is_live() || value_in(present, query).empty() ||
             value_in(present, owner) != value_in(wanted_.settings, owner)))
            other = query;
        if (present.contains(schema::kPipelineSetting) != wanted_.is_pipeline())
            other = schema::kPipelineSetting;
        const std::string_view external = schema::kExternalSetting;
        if (present.contains(external) != wanted_.settings.contains(external)) other = external;
        if (present.contains("sql.object") != wanted_.settings.contains("sql.object"))
            other = "sql.object";
        if (value_in(present, kHashRangesSetting).empty() !=
            value_in(wanted_.settings, kHashRangesSetting).empty())
            other = kPartitioningSetting;
        if (strategy_in(present) != strategy_in(wanted_.settings)) other = kStrategySetting;
        if (other.empty()) return {};
        return refused(subject() + " differs from its source in the setting " + std::string(other) +
                       ", which cannot be changed: delete the topic here, and copy it again");
    }

    /// Unlike a view's owner, that of a pipeline can change, and then needs the same trust.
    Task<Result<void>> check_pipeline_owner(const Settings* present) {
        const std::string_view owner = schema::kPipelineOwnerSetting;
        if (options_.trusts_view_owners ||
            value_in(*present, owner) == value_in(wanted_.settings, owner))
            co_return Result<void>();
        if (!options_.converts_existing)
            co_return co_await check_view_owner(cluster_, wanted_, deadline_);
        // The mirror that follows the conversion decides, with its own options.
        for (const std::string_view name : {owner, schema::kPipelineSetting})
            wanted_.settings[std::string(name)] = value_in(*present, name);
        co_return Result<void>();
    }

    /// Only super users may set the owner of a live view or the origin of a verified topic.
    Task<Result<void>> fit_to_privileges() {
        const std::string origin(metadata::kMirrorOriginSetting);
        if (!metadata::copy_origin_of(first_name(), wanted_.settings))
            wanted_.settings.erase(origin);
        const bool signs_as_origin = wanted_.is_verified() && wanted_.settings.contains(origin);
        if (!wanted_.runs_as_owner() && !signs_as_origin) co_return Result<void>();
        DLOG_CO_TRY_ASSIGN(const client::CallerReport caller,
                           co_await client::describe_caller(cluster_, deadline_));
        if (access::is_super_user(caller.privileges)) co_return Result<void>();
        if (wanted_.runs_as_owner()) {
            auto error = refused(subject() + " is a " + kind_that_runs(wanted_) +
                                 ", and only super users may copy one: authenticate as one, "
                                 "or connect through the socket in a node's data directory");
            error.error().code = ErrorCode::kTopicAuthorizationFailed;
            co_return error;
        }
        wanted_.settings.erase(origin);
        note(
            "its checkpoints will have a new name and this cluster's key, because only a super "
            "user can continue it as the same log");
        co_return Result<void>();
    }

    /// Lowers `min.insync.replicas` to `replicas` if it is higher. Returns true if it did.
    bool fit_min_insync(std::int64_t replicas) {
        const auto wanted = metadata::parse_integer(value_in(wanted_.settings, kMinInsync));
        if (replicas <= 0 || !wanted || *wanted <= replicas) return false;
        wanted_.settings[std::string(kMinInsync)] = std::to_string(replicas);
        return true;
    }

    [[nodiscard]] client::NewTopic new_topic(const Changes& settings) const {
        client::NewTopic topic{.name = first_name(),
                               .partition_count = wanted_.partition_count,
                               .replication_factor = wanted_.replication_factor,
                               .configs = {}};
        for (const SettingChange& one : settings) topic.configs.emplace_back(one.name, *one.value);
        return topic;
    }

    /// Validates the changes at the target without applying them.
    Task<Result<void>> try_out(Changes changes, bool is_new) {
        if (is_new && starts_hidden()) {
            DLOG_CO_TRY(co_await create_hidden_copy(cluster_, new_topic(changes), true, deadline_));
            co_return Result<void>();
        }
        const auto ask = [&] {
            if (is_new) return client::check_new_topic(cluster_, new_topic(changes), deadline_);
            return client::alter_settings(cluster_, target(), changes, true, deadline_);
        };
        co_return co_await client::retry(cluster_, deadline_, ask);
    }

    /// Returns the changes that the target accepts, and adds a note for each of the others.
    Task<Result<Changes>> choose(Changes all, bool is_new) {
        const Result<void> whole = co_await try_out(all, is_new);
        if (whole) co_return all;
        if (whole.error().code != ErrorCode::kInvalidConfig) co_return unexpected(whole.error());
        Changes taken;
        Changes open;
        const bool needs_tier = wanted_.settings.contains("remote.source");
        for (SettingChange& one : all) {
            const bool is_essential =
                is_among(kEssential, one.name) || (needs_tier && one.name.starts_with("remote."));
            (is_essential ? taken : open).push_back(std::move(one));
        }
        DLOG_CO_TRY(co_await try_out(taken, is_new));
        // A setting may be valid only together with a later one, so each is tried twice.
        for (const bool is_last : {false, true}) {
            for (const SettingChange& one : std::exchange(open, {})) {
                taken.push_back(one);
                const Result<void> tried = co_await try_out(taken, is_new);
                if (tried) continue;
                if (tried.error().code != ErrorCode::kInvalidConfig) {
                    co_return unexpected(tried.error());
                }
                taken.pop_back();
                open.push_back(one);
                if (is_last) leave_out(one, tried.error().detail);
            }
        }
        co_return taken;
    }

    void leave_out(const SettingChange& change, std::string reason) {
        if (reason.ends_with('.')) reason.pop_back();
        note("the setting " + printable(change.name) + "=" + printable(change.value.value_or("")) +
             " is left out: " + printable(reason));
        wanted_.settings.erase(change.name);
    }

    /// A validate-only CreateTopics reports the default replication factor (KIP-525), and needs no
    /// privilege on the cluster's settings.
    Task<Result<std::int16_t>> read_default_replicas(std::string name) {
        protocol::CreateTopicsRequest request;
        request.validate_only = true;
        request.topics.push_back(
            {.name = std::move(name), .num_partitions = 1, .replication_factor = -1});
        DLOG_CO_TRY_ASSIGN(const auto response,
                           co_await cluster_.call_any(std::move(request), deadline_));
        if (response->topics.size() != 1) co_return refused("the CreateTopics response is empty");
        const auto& topic = response->topics.front();
        DLOG_CO_TRY(client::outcome(topic.error_code, topic.error_message, subject()));
        co_return topic.replication_factor;
    }

    /// A topic copied from a single-node cluster must be as durable as the target's other topics.
    Task<Result<void>> raise_replicas() {
        std::int16_t& factor = wanted_.replication_factor;
        std::string name = wanted_.name;
        const auto read = [&] { return read_default_replicas(name); };
        auto least = co_await client::retry(cluster_, deadline_, read);
        if (!least && least.error().code == ErrorCode::kTopicAlreadyExists &&
            options_.creates_hidden) {
            name = name.substr(0, 200) + '.' + metadata::topic_id_hex(wanted_.id);
            least = co_await client::retry(cluster_, deadline_, read);
            // The caller's privileges may cover only the exact name.
            if (!least && least.error().code == ErrorCode::kTopicAuthorizationFailed) {
                note("it has its source's number of replicas, even if the default here is higher");
                co_return Result<void>();
            }
        }
        if (least) {
            factor = std::max(factor, *least);
        } else if (least.error().code == ErrorCode::kInvalidReplicationFactor) {
            (void)co_await cluster_.all_topics(deadline_);
            factor = std::max(factor, static_cast<std::int16_t>(cluster_.known_brokers().size()));
            note("the cluster has too few nodes for its default.replication.factor");
        } else if (least.error().code != ErrorCode::kTopicAlreadyExists) {
            co_return unexpected(least.error());
        }
        co_return Result<void>();
    }

    /// Metadata responses omit nodes that are down, so probe for the highest replication factor
    /// that the cluster accepts.
    Task<void> fit_replicas() {
        // Refresh the broker list.
        (void)co_await cluster_.all_topics(deadline_);
        const auto serving = std::ssize(cluster_.known_brokers());
        const std::int16_t asked = wanted_.replication_factor;
        std::int16_t& factor = wanted_.replication_factor;
        const Changes as_copy{{std::string(client::kMirrorSourceSetting), source_}};
        while (serving > 0 && factor > serving) {
            const Result<void> tried = co_await try_out(as_copy, true);
            if (tried || tried.error().code != ErrorCode::kInvalidReplicationFactor) break;
            // A cluster that responds has a majority of its nodes up, so it has at most twice as
            // many nodes as are serving.
            factor = static_cast<std::int16_t>(std::min<std::int64_t>(factor - 1, 2 * serving));
        }
        if (factor == asked) co_return;
        note("it has " + std::to_string(factor) + " replicas here instead of " +
             std::to_string(asked) + ", because there are no more nodes");
    }

    Task<Result<void>> create() {
        DLOG_CO_TRY(co_await fit_to_privileges());
        if (!options_.trusts_view_owners)
            DLOG_CO_TRY(co_await check_view_owner(cluster_, wanted_, deadline_));
        DLOG_CO_TRY(co_await raise_replicas());
        co_await fit_replicas();
        if (fit_min_insync(wanted_.replication_factor)) {
            note("min.insync.replicas is lowered to its number of replicas");
        }
        Changes settings;
        for (const auto& [name, value] : wanted_.settings) {
            if (name != client::kMirrorSourceSetting) settings.push_back({name, value});
        }
        settings.push_back({std::string(client::kMirrorSourceSetting), source_});
        // Validation of tables and views depends on the cleanup policy, and the target's default
        // may differ.
        const std::string_view policy = value_in(wanted_.inherited, "cleanup.policy");
        if (policy.contains("compact") && !wanted_.settings.contains("cleanup.policy")) {
            settings.push_back({"cleanup.policy", std::string(policy)});
        }
        // A hidden copy cannot be updated, and must not lose records to the target's defaults.
        for (const auto& [name, value] : wanted_.inherited) {
            if (options_.creates_hidden && name.starts_with("retention."))
                settings.push_back({name, value});
        }
        auto taken = co_await choose(std::move(settings), true);
        Result<void> created = taken ? Result<void>() : unexpected(taken.error());
        if (taken) created = co_await send_creation(new_topic(*taken));
        // The source cluster chose the view's query and owner, so warn the user about both.
        if (created && wanted_.is_live()) {
            note("its query will read and write this cluster's topics with the privileges of " +
                 printable(value_in(wanted_.settings, schema::kLiveOwnerSetting)));
        }
        if (created && wanted_.is_pipeline()) {
            note(
                "it stays paused until `dlog function resume` or `dlog trigger resume`, and then "
                "runs with the privileges of " +
                printable(value_in(wanted_.settings, schema::kPipelineOwnerSetting)));
        }
        // The topic already exists if a second mirror created it, or a response was lost. `run`
        // checks which.
        if (!created && created.error().code == ErrorCode::kTopicAlreadyExists) created = {};
        co_return created;
    }

    Task<Result<void>> send_creation(client::NewTopic topic) {
        outcome_.is_new = true;
        if (starts_hidden()) {
            DLOG_CO_TRY_ASSIGN(const TopicId id, co_await create_hidden_copy(
                                                     cluster_, std::move(topic), false, deadline_));
            if (!options_.creates_hidden) co_return co_await set_name_and_owner(id);
            outcome_.hidden_id = id;
            co_return Result<void>();
        }
        const auto send = [&] { return send_creation_once(topic); };
        co_return co_await client::retry(cluster_, deadline_, send);
    }

    Task<Result<void>> set_name_and_owner(TopicId id) {
        const CopyChange change{
            .id = id, .source = source_, .definition = wanted_, .keeps_settings = true};
        return alter_copies(cluster_, std::vector(1, change), false, deadline_);
    }

    Task<Result<void>> send_creation_once(client::NewTopic topic) {
        const std::vector<client::NewTopic> topics(1, topic);
        DLOG_CO_TRY_ASSIGN(const auto outcomes,
                           co_await client::create_topics(cluster_, topics, deadline_));
        if (outcomes.size() != 1) co_return refused("the CreateTopics response is empty");
        co_return outcomes.front().result;
    }

    [[nodiscard]] Changes differences(const Described& present) const {
        Settings wanted = wanted_.settings;
        for (const auto& [name, value] : wanted_.inherited) {
            if (present.own.contains(name) || value_in(present.all, name) != value) {
                wanted.emplace(name, value);
            }
        }
        metadata::keep_protection(present.own, wanted);
        Changes changes;
        for (const auto& [name, value] : wanted) {
            const auto found = present.own.find(name);
            const bool is_same = found != present.own.end() && found->second == value;
            if (!is_same && !is_among(kNotUpdatedSettings, name)) changes.push_back({name, value});
        }
        for (const auto& [name, value] : present.own) {
            if (!wanted.contains(name) && !is_among(kNotUpdatedSettings, name)) {
                changes.push_back({name, std::nullopt});
            }
        }
        if (options_.keeps_definition) {
            std::erase_if(changes,
                          [](const auto& one) { return changes_with_definition(one.name); });
            return changes;
        }
        // Set `mirror.source` only when converting an ordinary topic, so that an update cannot undo
        // a concurrent promotion.
        if (value_in(present.own, client::kMirrorSourceSetting) != source_) {
            changes.push_back({std::string(client::kMirrorSourceSetting), source_});
        }
        name_authors(wanted_.settings, changes);
        return changes;
    }

    Task<Result<void>> update(Described present) {
        cluster_.forget_topic(wanted_.name);
        DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr topic,
                           co_await cluster_.shape_of(wanted_.name, deadline_));
        const auto count = std::ssize(topic->partitions);
        if (count > wanted_.partition_count) {
            co_return refused(subject() + " has " + std::to_string(count) +
                              " partitions here, and its source only " +
                              std::to_string(wanted_.partition_count));
        }
        if (count > 0) (void)fit_min_insync(std::ssize(topic->partitions.front().replicas));
        Changes changes = differences(present);
        if (!changes.empty()) {
            DLOG_CO_TRY_ASSIGN(changes, co_await choose(std::move(changes), false));
        }
        if (!changes.empty()) {
            DLOG_CO_TRY(co_await client::alter_settings(cluster_, target(), std::move(changes),
                                                        false, deadline_));
        }
        if (count < wanted_.partition_count) {
            const auto grown = co_await client::create_partitions(
                cluster_, wanted_.name, wanted_.partition_count, deadline_);
            // The partitions may already exist, if the metadata read above was stale.
            if (!grown && grown.error().code != ErrorCode::kInvalidPartitions) co_return grown;
        }
        if (options_.keeps_definition || !wanted_.catalog || wanted_.catalog->owner.empty()) {
            co_return Result<void>();
        }
        co_return co_await set_name_and_owner(topic->id);
    }

    client::Cluster& cluster_;
    TopicDefinition wanted_;
    const std::string source_;
    const Instant deadline_;
    const CopyOptions options_;
    CreatedCopy outcome_;
};

}  // namespace

Task<Result<void>> check_view_owner(client::Cluster& cluster, TopicDefinition definition,
                                    Instant deadline) {
    if (!definition.runs_as_owner()) co_return Result<void>();
    const std::string_view named =
        value_in(definition.settings,
                 definition.is_live() ? schema::kLiveOwnerSetting : schema::kPipelineOwnerSetting);
    const auto owner = access::parse_caller(named);
    if (owner && owner->principal == access::Principal() && owner->groups.empty() &&
        !owner->is_owner) {
        DLOG_CO_TRY_ASSIGN(const auto rules,
                           co_await client::describe_rules(cluster, {}, deadline));
        if (rules.empty()) co_return Result<void>();
    }
    auto error =
        refused("the " + kind_that_runs(definition) + " " + printable(definition.name) +
                " would run with the privileges of \"" + printable(named) +
                "\": use --trust-view-owners if you trust the source, or --exclude the view");
    error.error().code = ErrorCode::kTopicAuthorizationFailed;
    co_return error;
}

Task<Result<CreatedCopy>> create_copy(client::Cluster& cluster, TopicDefinition definition,
                                      std::string source, Instant deadline, CopyOptions options) {
    DLOG_ASSERT(!source.empty());
    if (!topic_properties(definition.name).is_copied) {
        co_return refused("topic " + printable(definition.name) +
                          " is internal, and cannot be copied");
    }
    CopyMaker maker(cluster, std::move(definition), std::move(source), deadline, options);
    co_return co_await maker.run();
}

}  // namespace dlog::transfer
