#include "transfer/describe_configs.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/trim.h"
#include "client/outcome.h"
#include "metadata/config_definition.h"
#include "protocol/messages/describe_configs.h"

namespace dlog::transfer {

using client::ConfigTarget;
using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::size_t kResourcesPerRequest = 200;

std::int8_t own_source_of(ConfigTarget::Kind kind) {
    if (kind == ConfigTarget::Kind::kTopic) return std::to_underlying(client::ConfigOrigin::kTopic);
    if (kind == ConfigTarget::Kind::kClientMetrics) {
        return std::to_underlying(client::ConfigOrigin::kClientMetrics);
    }
    if (kind == client::ConfigTarget::Kind::kGroup)
        return static_cast<std::int8_t>(metadata::ConfigSource::kGroup);
    return std::to_underlying(client::ConfigOrigin::kDynamicDefaultBroker);
}

}  // namespace

Task<Result<std::map<std::string, Described>>> describe_all(client::Cluster& cluster,
                                                            ConfigTarget::Kind kind,
                                                            std::vector<std::string> names,
                                                            Instant deadline) {
    std::map<std::string, Described> found;
    for (std::size_t first = 0; first < names.size(); first += kResourcesPerRequest) {
        protocol::DescribeConfigsRequest request;
        for (std::size_t i = first; i < std::min(names.size(), first + kResourcesPerRequest); ++i) {
            request.resources.push_back({.resource_type = std::to_underlying(kind),
                                         .resource_name = names[i],
                                         .configuration_keys = std::nullopt});
        }
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await cluster.call_any(std::move(request), deadline));
        for (const auto& result : answer->results) {
            if (result.error_code == ErrorCode::kUnknownTopicOrPartition) continue;
            DLOG_CO_TRY(client::outcome(result.error_code, std::nullopt,
                                        "the settings of '" + result.resource_name + "'"));
            Described& described = found[result.resource_name];
            for (const auto& config : result.configs) {
                if (!config.value) continue;
                described.all[config.name] = *config.value;
                if (config.config_source != own_source_of(kind)) continue;
                described.own[config.name] = *config.value;
            }
        }
    }
    co_return found;
}

Task<Result<Described>> describe_topic(client::Cluster& cluster, std::string topic,
                                       Instant deadline) {
    Backoff backoff;
    const std::vector<std::string> names(1, topic);
    for (int tries = 1;; ++tries) {
        DLOG_CO_TRY_ASSIGN(auto found, co_await describe_all(cluster, ConfigTarget::Kind::kTopic,
                                                             names, deadline));
        if (found.contains(topic)) co_return std::move(found.at(topic));
        if (tries >= cluster.config().unknown_topic_tries ||
            !co_await cluster.pause(backoff, deadline)) {
            co_return unexpected(
                client::broker_error(ErrorCode::kUnknownTopicOrPartition, "topic " + topic));
        }
    }
}

std::string_view value_in(const Settings& settings, std::string_view name) {
    const auto found = settings.find(name);
    return found == settings.end() ? std::string_view() : std::string_view(found->second);
}

bool is_verified(const Settings& settings) {
    return metadata::parse_boolean(value_in(settings, "verification")).value_or(false);
}

bool is_encrypted(const Settings& settings) {
    return trim(value_in(settings, "encryption")) == "per-key";
}

bool is_rejection(const client::Error& error) {
    using client::ErrorKind;
    return error.kind == ErrorKind::kUnsupported || error.kind == ErrorKind::kBadRequest ||
           error.kind == ErrorKind::kRefused ||
           (error.kind == ErrorKind::kBroker && !error.is_retriable() &&
            error.code != ErrorCode::kUnknownServerError);
}

}  // namespace dlog::transfer
