/// Per-group settings (KIP-848, KIP-932, KIP-1071, KIP-1191). Most override a broker setting.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/time.h"
#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kGroupHeartbeatInterval = "consumer.heartbeat.interval.ms";
inline constexpr std::string_view kGroupSessionTimeout = "consumer.session.timeout.ms";
inline constexpr std::string_view kDeadLetterCopies = "errors.deadletterqueue.copy.record.enable";
inline constexpr std::string_view kDeadLetterTopic = "errors.deadletterqueue.topic.name";
inline constexpr std::string_view kShareOffsetReset = "share.auto.offset.reset";
inline constexpr std::string_view kShareDeliveryLimit = "share.delivery.count.limit";
inline constexpr std::string_view kShareHeartbeatInterval = "share.heartbeat.interval.ms";
inline constexpr std::string_view kShareIsolationLevel = "share.isolation.level";
inline constexpr std::string_view kShareLocksMax = "share.partition.max.record.locks";
inline constexpr std::string_view kShareLockDuration = "share.record.lock.duration.ms";
inline constexpr std::string_view kShareRenewals = "share.renew.acknowledge.enable";
inline constexpr std::string_view kShareSessionTimeout = "share.session.timeout.ms";
inline constexpr std::string_view kStreamsHeartbeatInterval = "streams.heartbeat.interval.ms";
inline constexpr std::string_view kStreamsInitialDelay = "streams.initial.rebalance.delay.ms";
inline constexpr std::string_view kStreamsStandbys = "streams.num.standby.replicas";
inline constexpr std::string_view kStreamsSessionTimeout = "streams.session.timeout.ms";

/// A group setting. Its default and its limits come from the broker settings that it names, and
/// otherwise from its definition.
struct GroupConfigDefinition {
    ConfigDefinition definition;
    std::string_view node_setting = {};
    std::string_view node_minimum = {};
    std::string_view node_maximum = {};
};

/// All settings of groups, ordered by name.
[[nodiscard]] std::span<const GroupConfigDefinition> group_config_table();
/// Returns null if no group setting has this name.
[[nodiscard]] const GroupConfigDefinition* find_group_config(std::string_view name);

/// Returns the value in effect for a group with `configs`. `name` must be a group setting. The
/// result points into the arguments.
[[nodiscard]] std::string_view group_config_value(const ConfigMap& configs, const ConfigMap& node,
                                                  std::span<const BrokerSetting> node_settings,
                                                  std::string_view name);
/// Parses a share.auto.offset.reset such as "by_duration:P1DT2H" (ISO 8601, in whole numbers of
/// days, hours, minutes and seconds). Returns nullopt for any other value.
[[nodiscard]] std::optional<Duration> reset_duration_of(std::string_view value);

/// Returns an error message if `configs` is invalid for a group on a node with the given settings.
[[nodiscard]] std::expected<void, std::string> check_group_configs(
    std::string_view group_id, const ConfigMap& configs, const ConfigMap& node,
    std::span<const BrokerSetting> node_settings);

}  // namespace dlog::metadata
