/// The broker settings under their Kafka names: everything a configuration file can set besides
/// paths and addresses, and everything DescribeConfigs reports for a broker.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"
#include "node/node_config.h"

namespace dlog::node {

using metadata::BrokerSetting;

// Broker settings that can be changed dynamically.
/// All settings with its prefix are dynamic.
inline constexpr std::string_view kAutopilotModeSetting = "autopilot.mode";
inline constexpr std::string_view kDrainingSetting = "node.draining";
inline constexpr std::string_view kFillingSetting = "node.filling";
inline constexpr std::string_view kScatterWidthSetting = "placement.scatter.width";
/// The total rate limit, in bytes per second, at which this node's leaders send to replicas that
/// are catching up.
inline constexpr std::string_view kCatchUpSetting = "leader.replication.throttled.rate";
/// Accepted only because Kafka's tools set both rates.
inline constexpr std::string_view kFollowerCatchUpSetting = "follower.replication.throttled.rate";

/// Returns all broker settings, sorted by name: the node's own, and the broker synonyms of every
/// topic setting. Only the first synonym of each is dynamic.
[[nodiscard]] std::span<const BrokerSetting> broker_settings();

/// Reads an integer from validated settings. Returns nullopt if it is not set.
[[nodiscard]] std::optional<std::int64_t> integer_setting(const metadata::ConfigMap& settings,
                                                          std::string_view name);

/// Validates `config.settings` and copies values into their dedicated members of `config`. Returns
/// an error message for an unknown setting or an invalid value.
[[nodiscard]] std::expected<void, std::string> apply_settings(NodeConfig& config);

}  // namespace dlog::node
