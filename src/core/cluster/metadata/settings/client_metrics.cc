#include "metadata/settings/client_metrics.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/joined.h"
#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "metadata/topic_config.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::metadata {

namespace {

constexpr ConfigDefinition kSubscriptionSettings[] = {
    {"interval.ms", ConfigType::kInt, "300000", "How often a client pushes its metrics.", 100,
     3'600'000},
    {"match", ConfigType::kList, "",
     "Selects clients by SELECTOR=REGEX pairs, all of which must match. Empty selects all."},
    {"metrics", ConfigType::kList, "", "The name prefixes of the metrics to push, or * for all."},
};

std::expected<void, std::string> add_selector(Subscription& subscription, std::string_view pair) {
    const std::string invalid = "Illegal client matching pattern: " + std::string(pair) + ": ";
    const std::size_t equals = pair.find('=');
    const auto selector = std::ranges::find(kClientSelectors, trim(pair.substr(0, equals)));
    if (equals == std::string_view::npos || selector == kClientSelectors.end()) {
        return std::unexpected(invalid + "expected SELECTOR=REGEX with one of the selectors " +
                               joined(kClientSelectors) + '.');
    }
    const auto index = static_cast<std::size_t>(selector - kClientSelectors.begin());
    if (std::ranges::any_of(subscription.match, [&](auto& one) { return one.first == index; })) {
        return std::unexpected(invalid + "the selector is repeated; separate alternatives by |.");
    }
    const std::string expression(trim(pair.substr(equals + 1)));
    if (const auto valid = pattern::check_pattern(expression); !valid) {
        return std::unexpected(invalid + valid.error());
    }
    auto search = pattern::Search::make("\\A(?:" + expression + ")\\z", false, 1 << 20);
    if (!search) return std::unexpected(invalid + search.error());
    subscription.match.emplace_back(index, *std::move(search));
    return {};
}

std::expected<void, std::string> check_subscription_setting(std::string_view name,
                                                            std::string_view value) {
    std::vector<std::string> known;
    for (const ConfigDefinition& definition : kSubscriptionSettings) {
        if (definition.name == name) return check_config(definition, value);
        known.emplace_back(definition.name);
    }
    return std::unexpected(unknown_config_text("client metrics", name, known));
}

}  // namespace

std::span<const ConfigDefinition> subscription_config_table() {
    return kSubscriptionSettings;
}

std::expected<Subscription, std::string> parse_subscription(const ConfigMap& configs) {
    Subscription subscription;
    for (const auto& [name, value] : configs) {
        DLOG_TRY(check_subscription_setting(name, value));
        if (name == "interval.ms") {
            subscription.interval_ms = static_cast<std::int32_t>(parse_integer(value).value());
            continue;
        }
        for (const std::string_view item : split_at(value, ',')) {
            if (trim(item).empty()) continue;
            if (name == "metrics") subscription.prefixes.emplace_back(trim(item));
            if (name == "match") DLOG_TRY(add_selector(subscription, trim(item)));
        }
    }
    return subscription;
}

RequestedMetrics match_subscriptions(std::span<const Subscription> subscriptions,
                                     const ClientAttributes& client) {
    const auto matches = [&client](const auto& selector) {
        std::string_view found[1];
        return selector.second.find(client.at(selector.first), 0, found);
    };
    std::set<std::string_view> prefixes;
    std::optional<std::int32_t> interval_ms;
    for (const Subscription& subscription : subscriptions) {
        if (!std::ranges::all_of(subscription.match, matches)) continue;
        prefixes.insert(subscription.prefixes.begin(), subscription.prefixes.end());
        interval_ms = std::min(interval_ms.value_or(INT32_MAX), subscription.interval_ms);
    }
    if (prefixes.contains(kAllMetrics)) prefixes = {kAllMetrics};
    return {.prefixes = std::vector<std::string>(prefixes.begin(), prefixes.end()),
            .interval_ms = interval_ms.value_or(kDefaultPushIntervalMs)};
}

}  // namespace dlog::metadata
