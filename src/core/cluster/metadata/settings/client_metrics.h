/// Client metrics subscriptions (KIP-714): their settings, and the clients that they match.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "metadata/config_definition.h"
#include "strings/pattern/search.h"

namespace dlog::metadata {

/// Every telemetry request is matched against all subscriptions.
inline constexpr std::size_t kSubscriptionsMax = 100;
inline constexpr std::int32_t kDefaultPushIntervalMs = 300'000;
inline constexpr std::string_view kAllMetrics = "*";

inline constexpr std::array<std::string_view, 6> kClientSelectors = {
    "client_instance_id",    "client_id",         "client_software_name", "client_software_version",
    "client_source_address", "client_source_port"};
/// A client's value for each of kClientSelectors.
using ClientAttributes = std::array<std::string, kClientSelectors.size()>;

/// The settings of a subscription, ordered by name.
[[nodiscard]] std::span<const ConfigDefinition> subscription_config_table();

struct Subscription {
    std::vector<std::string> prefixes;
    std::int32_t interval_ms = kDefaultPushIntervalMs;
    /// The index of a selector, and the pattern for its whole value. All must match.
    std::vector<std::pair<std::size_t, pattern::Search>> match;
};

/// The error is a message that names the invalid setting.
[[nodiscard]] std::expected<Subscription, std::string> parse_subscription(const ConfigMap& configs);

/// The metrics that one client must push.
struct RequestedMetrics {
    /// Sorted name prefixes, or only kAllMetrics. Empty if the client must push nothing.
    std::vector<std::string> prefixes = {};
    std::int32_t interval_ms = kDefaultPushIntervalMs;
};

/// Returns the union of the matching subscriptions, with the shortest of their intervals.
[[nodiscard]] RequestedMetrics match_subscriptions(std::span<const Subscription> subscriptions,
                                                   const ClientAttributes& client);

}  // namespace dlog::metadata
