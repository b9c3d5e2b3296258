/// Per-group settings of consumer groups (KIP-848). They override the broker settings.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kGroupHeartbeatInterval = "consumer.heartbeat.interval.ms";
inline constexpr std::string_view kGroupSessionTimeout = "consumer.session.timeout.ms";

/// A group setting. Its default and its limits come from broker settings.
struct GroupConfigDefinition {
    ConfigDefinition definition;  ///< Has no default or limits.
    std::string_view node_setting;
    std::string_view node_minimum;
    std::string_view node_maximum;
};

/// All settings of groups, ordered by name.
[[nodiscard]] std::span<const GroupConfigDefinition> group_config_table();
/// Returns null if no group setting has this name.
[[nodiscard]] const GroupConfigDefinition* find_group_config(std::string_view name);

/// Returns an error message if `configs` is invalid for a group on a node with the given settings.
[[nodiscard]] std::expected<void, std::string> check_group_configs(
    const ConfigMap& configs, const ConfigMap& node, std::span<const BrokerSetting> node_settings);

}  // namespace dlog::metadata
