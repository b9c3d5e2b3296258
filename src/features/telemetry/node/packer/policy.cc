#include "telemetry/node/packer/policy.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "base/lookup.h"
#include "base/parse_number.h"
#include "base/trim.h"
#include "metadata/copy_origin.h"
#include "metadata/settings/tiering.h"
#include "schema/columns.h"
#include "schema/generated.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "telemetry/promql/packs/pack.h"
#include "telemetry/tables.h"

namespace dlog::packer {
namespace {

std::string_view own_setting(const node::TopicView& topic, std::string_view name) {
    return value_or_empty(topic.topic->configs, name);
}

std::string plain_type(std::string_view type) {
    const std::string lower = lower_ascii(type);
    if (lower == "varchar") return "text";
    if (lower == "timestamptz") return "timestamp with time zone";
    return lower == "double precision" ? "double" : lower;
}

/// PromQL reads a record through the topic's columns, but a packed sample directly.
std::string column_obstacle(const node::TopicView& topic) {
    for (const auto& [name, value] : telemetry::settings_of(telemetry::Table::kMetrics)) {
        if (name != schema::kSetting) continue;
        const std::vector<schema::Column> all = *schema::parse_columns(value);
        for (const schema::Column& wanted : all) {
            const auto is_same = [&](const schema::Column& one) {
                return one.name == wanted.name && one.member() == wanted.name &&
                       plain_type(one.type) == plain_type(wanted.type) && !one.is_generated();
            };
            if (std::ranges::none_of(topic.descriptor().schema.columns, is_same))
                return "it lacks the column " + wanted.name + ' ' + wanted.type;
        }
    }
    return {};
}

std::string setting_obstacle(const node::MetadataSnapshot& view, const node::TopicView& topic) {
    const metadata::TopicConfig& config = topic.config;
    const std::pair<bool, std::string_view> obstacles[] = {
        {config.verification, "it is verified"},
        {config.encrypts_values, "it is encrypted"},
        {config.protected_age_ms > 0, "it has a retention lock or a legal hold"},
        {config.cleanup_compact || !config.cleanup_delete, "its cleanup.policy is not delete"},
        {config.retention_bytes >= 0, "it has a limit in retention.bytes"},
        {config.unclean_leader_election, "it allows unclean leader elections"},
        {config.spreads_records, "it has replication.mode=record"},
        {config.message_timestamp_type != metadata::TimestampType::kCreateTime,
         "its message.timestamp.type is not CreateTime"},
        {metadata::tiering_of(topic.topic->configs, view.broker_effective()).is_enabled,
         "it uses tiered storage"},
        {!topic.descriptor().view.empty() || topic.descriptor().is_live(), "it is a view"}};
    const auto* const found = std::ranges::find_if(obstacles, [](auto one) { return one.first; });
    return found == std::end(obstacles) ? column_obstacle(topic) : std::string(found->second);
}

}  // namespace

std::optional<Duration> pack_age_of(const node::TopicView& topic) {
    // A duration counts nanoseconds.
    constexpr std::int64_t kAgeMsMax = std::int64_t{1} << 42;
    const auto ms = parse_as<std::int64_t>(trim(own_setting(topic, schema::kPackAfterSetting)));
    if (!ms || *ms < 0 || topic.config.is_copy) return std::nullopt;
    return milliseconds(std::min(*ms, kAgeMsMax));
}

std::string source_id_of(const node::TopicView& topic) {
    const auto origin = metadata::copy_origin_of(topic.first_name(), topic.topic->configs);
    return metadata::topic_id_hex(origin ? origin->topic_id : topic.topic->id);
}

std::string packed_id_of(const node::TopicView& topic) {
    return std::string(own_setting(topic, schema::kPackSourceSetting));
}

std::vector<client::SettingChange> missing_settings(const node::TopicView& topic,
                                                    const node::TopicView* packs) {
    constexpr std::int64_t kSegmentMs = 6 * 3'600'000;
    // The node's defaults must not make a pack less durable than the records that it replaces.
    std::vector<client::SettingChange> wanted = {
        {"cleanup.policy", "delete"},
        {"columns", "never"},
        {"compression.type", "producer"},
        {"max.message.bytes", std::to_string(packs::kPackBytesMax + 1024)},
        {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)},
        {"message.timestamp.before.max.ms", std::to_string(INT64_MAX)},
        {"message.timestamp.type", "CreateTime"},
        {std::string(schema::kPackSourceSetting), source_id_of(topic)},
        {"retention.bytes", "-1"},
        {"retention.ms", std::to_string(topic.config.retention_ms)},
        {"segment.ms", std::to_string(std::min(topic.config.segment_ms, kSegmentMs))},
        {"unclean.leader.election.enable", "false"},
        {"write.caching", "false"}};
    // The packs are the only copy of old samples. Their protection is released separately.
    for (const char* const name : {"legal.hold", "retention.lock.until"}) {
        const std::string value(trim(own_setting(topic, name)));
        if (!value.empty()) wanted.push_back({name, value});
    }
    std::erase_if(wanted, [&](const client::SettingChange& one) {
        return packs != nullptr && own_setting(*packs, one.name) == one.value;
    });
    return wanted;
}

std::string obstacle_of(const node::MetadataSnapshot& view, const node::TopicView& topic,
                        const node::TopicView* packs) {
    if (std::string obstacle = setting_obstacle(view, topic); !obstacle.empty()) return obstacle;
    for (const auto& [id, other] : view.topics()) {
        if (!other->is_hidden() && other->tenant.empty() &&
            schema::has_input(other->descriptor().live.inputs, topic.topic->name))
            return "the live query " + other->topic->name + " reads it";
    }
    const std::string name(schema::kPackTopic);
    const std::string packed_id = packed_id_of(topic);
    // A new pack topic would conceal the loss, and take the name that a restore needs.
    if (!packed_id.empty() && (packs == nullptr || packed_id != source_id_of(topic)))
        return "its packs are missing: restore " + name + ", or delete metrics.pack.source";
    if (packs == nullptr) return {};
    if (packed_id_of(*packs) != source_id_of(topic))
        return name + " belongs to another topic, which was renamed or can still be restored";
    if (packs->config.is_copy) return name + " is a mirror, or is being restored";
    if (packs->partition(0).replicas.size() < topic.partition(0).replicas.size())
        return name + " has fewer replicas";
    return {};
}

}  // namespace dlog::packer
