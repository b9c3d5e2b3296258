#include "metadata/group_config.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/result.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"

namespace dlog::metadata {

namespace {

constexpr GroupConfigDefinition kGroupConfigTable[] = {
    {.definition = {kGroupHeartbeatInterval, ConfigType::kInt, "",
                    "The heartbeat interval given to group members.", 1},
     .node_setting = "group.consumer.heartbeat.interval.ms",
     .node_minimum = "group.consumer.min.heartbeat.interval.ms",
     .node_maximum = "group.consumer.max.heartbeat.interval.ms"},
    {.definition = {kGroupSessionTimeout, ConfigType::kInt, "",
                    "A member is removed from the group after this time without a heartbeat.", 1},
     .node_setting = "group.consumer.session.timeout.ms",
     .node_minimum = "group.consumer.min.session.timeout.ms",
     .node_maximum = "group.consumer.max.session.timeout.ms"},
    {.definition = {kDeadLetterCopies, ConfigType::kBoolean, "false",
                    "Whether a dead letter has the key, value and headers of its record, and not "
                    "only its position."}},
    {.definition = {kDeadLetterTopic, ConfigType::kString, "",
                    "The topic for records that a share group rejects or fails to deliver. If it "
                    "is empty, they are skipped."}},
    {.definition = {kShareOffsetReset, ConfigType::kString, "latest",
                    "Where a share group starts in a new topic: earliest, latest or "
                    "by_duration:PnDTnHnMnS."}},
    {.definition = {kShareDeliveryLimit, ConfigType::kInt, "",
                    "The maximum number of deliveries of a record.", 1},
     .node_setting = "group.share.delivery.count.limit",
     .node_minimum = "group.share.min.delivery.count.limit",
     .node_maximum = "group.share.max.delivery.count.limit"},
    {.definition = {kShareHeartbeatInterval, ConfigType::kInt, "",
                    "The heartbeat interval given to group members.", 1},
     .node_setting = "group.share.heartbeat.interval.ms",
     .node_minimum = "group.share.min.heartbeat.interval.ms",
     .node_maximum = "group.share.max.heartbeat.interval.ms"},
    {.definition = {kShareIsolationLevel, ConfigType::kString, "read_uncommitted",
                    "Whether a share group receives the records of open and aborted transactions.",
                    0, 0, "read_committed|read_uncommitted"}},
    {.definition = {kShareLocksMax, ConfigType::kInt, "",
                    "The maximum number of delivered, unfinished records in a partition.", 1},
     .node_setting = "group.share.partition.max.record.locks",
     .node_minimum = "group.share.min.partition.max.record.locks",
     .node_maximum = "group.share.max.partition.max.record.locks"},
    {.definition = {kShareLockDuration, ConfigType::kInt, "",
                    "A record is delivered again if it is not acknowledged within this time.", 1},
     .node_setting = "group.share.record.lock.duration.ms",
     .node_minimum = "group.share.min.record.lock.duration.ms",
     .node_maximum = "group.share.max.record.lock.duration.ms"},
    {.definition = {kShareRenewals, ConfigType::kBoolean, "true",
                    "Whether a consumer may renew the lock of a record."}},
    {.definition = {kShareSessionTimeout, ConfigType::kInt, "",
                    "A member is removed from the group after this time without a heartbeat.", 1},
     .node_setting = "group.share.session.timeout.ms",
     .node_minimum = "group.share.min.session.timeout.ms",
     .node_maximum = "group.share.max.session.timeout.ms"},
    {.definition = {kStreamsHeartbeatInterval, ConfigType::kInt, "",
                    "The heartbeat interval given to group members.", 1},
     .node_setting = "group.streams.heartbeat.interval.ms",
     .node_minimum = "group.streams.min.heartbeat.interval.ms",
     .node_maximum = "group.streams.max.heartbeat.interval.ms"},
    {.definition = {kStreamsInitialDelay, ConfigType::kInt, "",
                    "How long a new streams group waits for more members before it assigns tasks.",
                    0, INT32_MAX},
     .node_setting = "group.streams.initial.rebalance.delay.ms"},
    {.definition = {kStreamsStandbys, ConfigType::kInt, "",
                    "The number of standby replicas of each stateful task.", 0},
     .node_setting = "group.streams.num.standby.replicas",
     .node_maximum = "group.streams.max.standby.replicas"},
    {.definition = {kStreamsSessionTimeout, ConfigType::kInt, "",
                    "A member is removed from the group after this time without a heartbeat.", 1},
     .node_setting = "group.streams.session.timeout.ms",
     .node_minimum = "group.streams.min.session.timeout.ms",
     .node_maximum = "group.streams.max.session.timeout.ms"},
};

/// Each session timeout, and the heartbeat interval that must be shorter.
constexpr std::pair<std::string_view, std::string_view> kSessionSettings[] = {
    {kGroupSessionTimeout, kGroupHeartbeatInterval},
    {kShareSessionTimeout, kShareHeartbeatInterval},
    {kStreamsSessionTimeout, kStreamsHeartbeatInterval},
};

std::string_view value_of_node(const ConfigMap& node, std::span<const BrokerSetting> settings,
                               std::string_view name) {
    if (const auto set = node.find(name); set != node.end()) return set->second;
    const BrokerSetting* const known = find_setting(settings, name);
    DLOG_ASSERT(known != nullptr, name);
    return known->definition.default_value;
}

/// The value inherited from the broker is always allowed, even outside the broker's limits.
ConfigDefinition with_node_limits(const GroupConfigDefinition& entry, const ConfigMap& node,
                                  std::span<const BrokerSetting> settings) {
    const auto number = [&](std::string_view name) {
        const auto value = parse_integer(value_of_node(node, settings, name));
        DLOG_ASSERT(value.has_value(), name);
        return *value;
    };
    ConfigDefinition definition = entry.definition;
    if (!entry.node_minimum.empty()) {
        definition.minimum = std::min(number(entry.node_setting), number(entry.node_minimum));
    }
    if (!entry.node_maximum.empty()) {
        definition.maximum = std::max(number(entry.node_setting), number(entry.node_maximum));
    }
    return definition;
}

std::expected<void, std::string> check_share_text(std::string_view tenant, std::string_view name,
                                                  const std::string& value) {
    if (name == kShareOffsetReset && value != "earliest" && value != "latest" &&
        !reset_duration_of(value)) {
        return std::unexpected(std::string(name) +
                               " must be earliest, latest or a duration such as by_duration:PT1H.");
    }
    // Without Kafka's prefix, a setting could send copies to any topic that the consumers write.
    const std::string prefix = access::in_tenant(tenant, "dlq.");
    if (name == kDeadLetterTopic && !value.empty() &&
        (!value.starts_with(prefix) || !check_topic_name(value))) {
        return std::unexpected(std::string(name) + " must be a topic name that begins with \"" +
                               prefix + "\".");
    }
    return {};
}

}  // namespace

std::span<const GroupConfigDefinition> group_config_table() {
    return kGroupConfigTable;
}

const GroupConfigDefinition* find_group_config(std::string_view name) {
    const auto found =
        std::ranges::find(kGroupConfigTable, name,
                          [](const GroupConfigDefinition& each) { return each.definition.name; });
    return found == std::end(kGroupConfigTable) ? nullptr : &*found;
}

std::expected<void, std::string> check_group_configs(std::string_view group_id,
                                                     const ConfigMap& configs,
                                                     const ConfigMap& node,
                                                     std::span<const BrokerSetting> settings) {
    for (const auto& [name, value] : configs) {
        const GroupConfigDefinition* const entry = find_group_config(name);
        if (entry == nullptr) {
            std::vector<std::string> known;
            for (const auto& each : kGroupConfigTable) known.emplace_back(each.definition.name);
            return std::unexpected(unknown_config_text("group", name, known));
        }
        DLOG_TRY(check_config(with_node_limits(*entry, node, settings), value));
        DLOG_TRY(check_share_text(access::tenant_of(group_id), name, value));
    }
    const auto in_effect = [&](std::string_view name) {
        return parse_integer(group_config_value(configs, node, settings, name)).value_or(0);
    };
    for (const auto& [timeout, interval] : kSessionSettings) {
        const bool is_set = configs.contains(timeout) || configs.contains(interval);
        if (!is_set || in_effect(timeout) > in_effect(interval)) continue;
        return std::unexpected(std::string(timeout) + " must be greater than " +
                               std::string(interval) + ".");
    }
    return {};
}

std::string_view group_config_value(const ConfigMap& configs, const ConfigMap& node,
                                    std::span<const BrokerSetting> settings,
                                    std::string_view name) {
    if (const auto own = configs.find(name); own != configs.end()) return own->second;
    const GroupConfigDefinition* const entry = find_group_config(name);
    DLOG_ASSERT(entry != nullptr, name);
    if (entry->node_setting.empty()) return entry->definition.default_value;
    return value_of_node(node, settings, entry->node_setting);
}

std::optional<Duration> reset_duration_of(std::string_view value) {
    constexpr std::string_view kPrefix = "by_duration:P";
    constexpr std::int64_t kSecondsMax = std::int64_t{100} * 365 * 86'400;
    if (!value.starts_with(kPrefix) || value == kPrefix || value.ends_with('T'))
        return std::nullopt;
    value.remove_prefix(kPrefix.size());
    std::int64_t total = 0;
    const auto take = [&](char unit, std::int64_t unit_seconds) {
        const std::size_t end = value.find_first_not_of("0123456789");
        if (end == 0 || end > 10 || value[end] != unit) return;
        total += parse_integer(value.substr(0, end)).value_or(0) * unit_seconds;
        value.remove_prefix(end + 1);
    };
    take('D', 86'400);
    if (value.starts_with('T')) {
        value.remove_prefix(1);
        take('H', 3600);
        take('M', 60);
        take('S', 1);
    }
    if (!value.empty() || total > kSecondsMax) return std::nullopt;
    return seconds(total);
}

}  // namespace dlog::metadata
