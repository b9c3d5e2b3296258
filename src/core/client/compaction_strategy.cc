#include "client/compaction_strategy.h"

#include <utility>

#include "base/rank.h"
#include "base/result.h"
#include "cel/rules/rank_rule.h"
#include "client/outcome.h"
#include "protocol/messages/describe_configs.h"
#include "serde/cdc/table_format.h"

namespace dlog::client {

port::Task<Result<SettingValues>> describe_table_settings(Cluster& cluster, std::string topic,
                                                          std::vector<std::string> names,
                                                          Instant deadline) {
    constexpr std::int8_t kTopicResource = 2;
    protocol::DescribeConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = kTopicResource;
    resource.resource_name = topic;
    resource.configuration_keys.emplace(names.begin(), names.end());
    for (const auto name :
         {kStrategySetting, kStrategyHeaderSetting, kStrategyFieldSetting, kStrategyRuleSetting}) {
        resource.configuration_keys->emplace_back(name);
    }
    const auto answer = co_await cluster.call_any(std::move(request), deadline);
    if (!answer && answer.error().kind == ErrorKind::kUnsupported) co_return SettingValues();
    if (!answer) co_return unexpected(answer.error());
    SettingValues values;
    for (const auto& result : (*answer)->results) {
        if (result.error_code == protocol::ErrorCode::kTopicAuthorizationFailed) continue;
        DLOG_CO_TRY(outcome(result.error_code, result.error_message, "topic " + topic));
        for (const auto& config : result.configs) {
            values.emplace(config.name, config.value.value_or(""));
        }
    }
    co_return values;
}

port::Task<Result<CompactionStrategy>> describe_strategy(Cluster& cluster, std::string topic,
                                                         Instant deadline) {
    const std::string format(cdc::kKeyFormatSetting);
    DLOG_CO_TRY_ASSIGN(SettingValues values, co_await describe_table_settings(
                                                 cluster, topic, std::vector(1, format), deadline));
    auto strategy = parse_strategy(
        values[std::string(kStrategySetting)], values[std::string(kStrategyHeaderSetting)],
        values[std::string(kStrategyFieldSetting)], values[std::string(kStrategyRuleSetting)]);
    if (strategy) {
        strategy->key_prefixes = cdc::KeyFormat::prefixes_of(values[format]);
        auto compiled = rules::compile_strategy(*std::move(strategy));
        if (compiled) co_return *std::move(compiled);
    }
    co_return unexpected(
        ranked_topic_error(topic, "this client version does not support the strategy"));
}

Error ranked_topic_error(std::string_view topic, std::string_view advice) {
    return {.kind = ErrorKind::kBadRequest,
            .detail = "topic " + std::string(topic) +
                      " has a compaction.strategy, so a key's last record may not be its value: " +
                      std::string(advice)};
}

port::Task<Result<void>> check_watch(Cluster& cluster, std::string topic, Instant deadline) {
    std::vector<std::string> names = {"key.format"};
    DLOG_CO_TRY_ASSIGN(SettingValues values, co_await describe_table_settings(
                                                 cluster, topic, std::move(names), deadline));
    if (const std::string& format = values["key.format"]; !format.empty() && format != "plain") {
        co_return unexpected(Error{.kind = ErrorKind::kBadRequest,
                                   .detail = "topic " + topic +
                                             " has a key.format, so its records have other keys "
                                             "than its rows: watch it with SUBSCRIBE in SQL"});
    }
    DLOG_CO_TRY_ASSIGN(const auto strategy, co_await describe_strategy(cluster, topic, deadline));
    if (!strategy.is_ranked()) co_return {};
    co_return unexpected(ranked_topic_error(topic, "watch it with `dlog table follow` or in SQL"));
}

Error ranked_put_error(std::string_view topic) {
    return ranked_topic_error(
        topic, "produce the record directly, or erase the key and put it if it is absent");
}

}  // namespace dlog::client
