#include "client/object_values.h"

#include <algorithm>
#include <utility>

#include "base/rank.h"
#include "base/result.h"
#include "client/admin.h"
#include "client/strategy.h"
#include "schema/columns.h"
#include "schema/value_rules.h"

namespace dlog::client {

port::Task<Result<KeyedValues>> describe_values(Cluster& cluster, std::string topic,
                                                Instant deadline) {
    const ConfigTarget target{.kind = ConfigTarget::Kind::kTopic, .name = topic};
    const auto described = co_await describe_settings(cluster, target, deadline);
    if (!described && described.error().code == protocol::ErrorCode::kTopicAuthorizationFailed) {
        DLOG_CO_TRY_ASSIGN(const auto strategy,
                           co_await describe_strategy(cluster, std::move(topic), deadline));
        co_return KeyedValues{.is_ranked = strategy.is_ranked()};
    }
    if (!described) co_return unexpected(described.error());
    const auto& settings = *described;
    const auto value_of = [&](std::string_view name) {
        const auto found = std::ranges::find(settings, name, &Setting::name);
        const bool is_there = found != settings.end() && found->value.has_value();
        return is_there ? std::string_view(*found->value) : std::string_view();
    };
    const auto is_limited = [&](std::string_view name) {
        return !value_of(name).empty() && value_of(name) != "-1";
    };
    const std::string_view policy = value_of("cleanup.policy");
    co_return KeyedValues{
        .are_objects = !value_of(schema::kSetting).empty() && value_of("model") != "document",
        .may_expire = policy.contains("delete") && !policy.contains("compact") &&
                      (is_limited("retention.ms") || is_limited("retention.bytes")),
        .is_ranked = parse_strategy(value_of(kStrategySetting), "", "") != CompactionStrategy()};
}

Result<void> check_object(std::string_view topic, std::string_view value) {
    // Without columns, all that these rules ask for is an object.
    const auto misfit = schema::ValueRules::of({}).value().find_misfit(value);
    if (!misfit) return {};
    return unexpected(
        Error{.kind = ErrorKind::kBadRequest,
              .detail = "topic " + std::string(topic) + " has columns, and " + *misfit});
}

}  // namespace dlog::client
