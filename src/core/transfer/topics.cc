#include "transfer/topics.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/sorted.h"
#include "base/system_topics.h"
#include "client/copies.h"
#include "metadata/authors.h"
#include "metadata/copy_origin.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/constraints.h"
#include "schema/descriptor_settings.h"
#include "schema/foreign_sql.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "schema/pipeline.h"
#include "schema/sequence.h"
#include "transfer/catalog.h"
#include "transfer/copied_settings.h"
#include "transfer/describe_configs.h"
#include "transfer/referenced_topics.h"
#include "transfer/requests.h"

namespace dlog::transfer {

using port::Task;

namespace {

TopicDefinition define(const client::TopicInfo& topic, Described described,
                       const std::string& cluster_id) {
    TopicDefinition definition{
        .name = topic.name,
        .id = topic.id,
        .partition_count = static_cast<std::int32_t>(topic.partitions.size()),
        .settings = std::move(described.own)};
    // A partition under reassignment lists both old and new replicas, so use the smallest count.
    for (const client::PartitionInfo& partition : topic.partitions) {
        const auto count = static_cast<std::int16_t>(partition.replicas.size());
        std::int16_t& factor = definition.replication_factor;
        if (count > 0 && (factor < 0 || count < factor)) factor = count;
    }
    std::erase_if(definition.settings,
                  [](const auto& one) { return is_local_setting(one.first, one.second); });
    for (const std::string_view name : kInheritedSettings) {
        const auto found = described.all.find(name);
        if (found != described.all.end() && !definition.settings.contains(name)) {
            definition.inherited.insert(*found);
        }
    }
    const bool is_from_dlog = described.all.contains("verification");
    if (is_from_dlog && !metadata::copy_origin_of(topic.name, definition.settings)) {
        const metadata::CopyOrigin origin{
            .cluster_id = cluster_id, .topic = topic.name, .topic_id = topic.id};
        definition.settings[std::string(metadata::kMirrorOriginSetting)] = origin.text();
    }
    return definition;
}

void add_constraints(const TopicDefinition& table, std::vector<std::string>& topics) {
    const auto constraints =
        schema::parse_constraints(value_in(table.settings, schema::kConstraintsSetting));
    if (!constraints || constraints->empty()) return;
    topics.push_back(table.name + std::string(schema::kConflictTableEnding));
    for (const schema::Constraint& one : *constraints) {
        if (one.kind == schema::ConstraintKind::kIdentity) topics.push_back(one.name);
        if (one.kind == schema::ConstraintKind::kForeignKey) topics.push_back(one.table);
    }
}

}  // namespace

bool TopicDefinition::is_encrypted() const {
    return transfer::is_encrypted(settings);
}

bool TopicDefinition::is_verified() const {
    return transfer::is_verified(settings);
}

bool TopicDefinition::is_live() const {
    return !value_in(settings, schema::kLiveQuerySetting).empty();
}

bool TopicDefinition::is_pipeline() const {
    return !value_in(settings, schema::kPipelineSetting).empty();
}

bool TopicDefinition::is_table() const {
    const auto has = [this](std::string_view setting) {
        return !value_in(settings, setting).empty();
    };
    const bool has_model = has("model") && value_in(settings, "model") != "log";
    return has(schema::kSetting) || has(schema::kSequenceSetting) || has("view") || has_model ||
           has("sql.object") || is_live() || name.ends_with(schema::kConflictTableEnding);
}

std::string TopicDefinition::address() const {
    return catalog ? address_of(id) : name;
}

Offset TopicDefinition::truncated_end(std::int32_t partition) const {
    const auto index = static_cast<std::size_t>(partition);
    return catalog && index < catalog->start_offsets.size() ? catalog->start_offsets[index]
                                                            : Offset{0};
}

void forget_origin(TopicDefinition& topic) {
    topic.settings.erase(std::string(metadata::kMirrorOriginSetting));
    if (topic.catalog) topic.catalog->first_name = topic.name;
}

void complete_authors(Settings& settings) {
    if (std::string authors = metadata::authors_of_copy(schema::descriptor_of(settings));
        !authors.empty())
        settings[std::string(schema::kAuthorsSetting)] = std::move(authors);
}

void name_authors(const Settings& wanted, std::vector<client::SettingChange>& changes) {
    if (changes.empty()) return;
    std::erase_if(changes, [](const auto& one) { return one.name == schema::kAuthorsSetting; });
    if (const auto authors = wanted.find(schema::kAuthorsSetting); authors != wanted.end())
        changes.push_back({authors->first, authors->second});
}

Task<Result<std::vector<std::string>>> list_topics(client::Cluster& cluster, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto topics, co_await cluster.all_topics(deadline));
    std::vector<std::string> names;
    for (const client::TopicInfoPtr& topic : topics) {
        if (!topic->is_internal && topic_properties(topic->name).is_copied)
            names.push_back(topic->name);
    }
    std::ranges::sort(names);
    co_return names;
}

Task<Result<std::vector<TopicDefinition>>> read_definitions(client::Cluster& cluster,
                                                            std::vector<std::string> names,
                                                            Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const std::string cluster_id, co_await read_cluster_id(cluster, deadline));
    DLOG_CO_TRY_ASSIGN(
        const auto described,
        co_await describe_all(cluster, client::ConfigTarget::Kind::kTopic, names, deadline));
    DLOG_CO_TRY_ASSIGN(const auto all, co_await cluster.all_topics(deadline));
    std::map<std::string_view, client::TopicInfoPtr> topics;
    for (const client::TopicInfoPtr& topic : all) topics[topic->name] = topic;
    std::vector<TopicDefinition> definitions;
    for (const std::string& name : names) {
        if (!described.contains(name)) continue;
        // The topic list omits topics that currently have an error. They must not be skipped
        // silently.
        Result<client::TopicInfoPtr> topic = topics[name];
        if (*topic == nullptr) topic = co_await cluster.shape_of(name, deadline);
        if (!topic && topic.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) continue;
        if (!topic) co_return unexpected(topic.error());
        definitions.push_back(define(**topic, described.at(name), cluster_id));
    }
    co_return definitions;
}

std::vector<std::string> needed_topics(const TopicDefinition& definition) {
    std::vector<std::string> topics = schema::relations_in(value_in(definition.settings, "view"));
    topics.append_range(
        schema::sequences_named_in(value_in(definition.settings, schema::kSetting)));
    add_constraints(definition, topics);
    if (definition.is_live()) {
        const auto inputs =
            schema::parse_inputs(value_in(definition.settings, schema::kLiveInputsSetting));
        for (const schema::LiveInput& input : inputs) topics.push_back(input.topic);
        const std::string target = target_of(definition);
        if (!target.empty()) topics.push_back(target);
        topics.push_back(schema::late_topic_of(definition.name));
        topics.push_back(schema::errors_topic_of(definition.name));
    }
    if (auto pipeline =
            schema::parse_pipeline(value_in(definition.settings, schema::kPipelineSetting))) {
        topics.insert(topics.end(), pipeline->outputs.begin(), pipeline->outputs.end());
        if (!pipeline->input.empty()) topics.push_back(pipeline->input);
        if (!pipeline->function.empty())
            topics.push_back(schema::function_topic_of(pipeline->function));
    }
    if (definition.name == schema::kPackedTopic &&
        definition.settings.contains(schema::kPackSourceSetting))
        topics.emplace_back(schema::kPackTopic);
    sort_unique(topics);
    std::erase(topics, definition.name);
    return topics;
}

void sort_by_dependence(std::vector<TopicDefinition>& definitions) {
    std::vector<TopicDefinition> views;
    for (TopicDefinition& one : std::exchange(definitions, {})) {
        (one.is_live() ? views : definitions).push_back(std::move(one));
    }
    while (!views.empty()) {
        std::set<std::string> waiting;
        for (const TopicDefinition& view : views) waiting.insert({view.name, target_of(view)});
        const auto is_ready = [&](const TopicDefinition& view) {
            const std::string target = target_of(view);
            return std::ranges::none_of(needed_topics(view), [&](const std::string& name) {
                return name != target && waiting.contains(name);
            });
        };
        // Only a corrupt backup can have a cycle of views.
        const bool is_circle = std::ranges::none_of(views, is_ready);
        for (TopicDefinition& view : std::exchange(views, {})) {
            (is_circle || is_ready(view) ? definitions : views).push_back(std::move(view));
        }
    }
}

Task<Result<std::string>> source_of(client::Cluster& cluster, std::string topic, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const Described described,
                       co_await describe_topic(cluster, std::move(topic), deadline));
    co_return std::string(value_in(described.own, client::kMirrorSourceSetting));
}

std::string setting_of(const TopicDefinition& topic, std::string_view name) {
    for (const Settings* const settings : {&topic.settings, &topic.inherited}) {
        if (const auto found = settings->find(name); found != settings->end()) return found->second;
    }
    return {};
}

std::optional<std::int64_t> number_of(const TopicDefinition& topic, std::string_view name) {
    const std::string text = setting_of(topic, name);
    std::int64_t number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    return read.ec == std::errc() ? std::optional(number) : std::nullopt;
}

}  // namespace dlog::transfer
