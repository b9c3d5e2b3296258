#include "pipelines/deployments/describe.h"

#include <algorithm>
#include <map>
#include <utility>

#include "access/caller_text.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "metadata/copy_origin.h"
#include "pipelines/deployments/state_topic.h"
#include "schema/pipeline_copy.h"

namespace dlog::deployments {

using client::Result;
using port::Task;

namespace {

Task<std::optional<std::int64_t>> lag_of(client::Cluster* cluster, Progress progress) {
    const Instant deadline = cluster->default_deadline();
    const auto input = co_await cluster->shape_of(progress.input, deadline);
    if (!input || (*input)->lacks_leaders) co_return std::nullopt;
    const auto ends = co_await client::list_offsets(
        *cluster, progress.input, (*input)->partition_numbers(), client::kLatestOffset, deadline);
    if (!ends) co_return std::nullopt;
    progress.offsets.resize((*input)->partitions.size(), Offset{0});
    std::int64_t lag = 0;
    for (const client::ListedOffset& end : *ends) {
        const Offset next = progress.offsets.at(static_cast<std::size_t>(end.partition));
        if (next < end.offset) lag += end.offset.since(next);
    }
    co_return lag;
}

Task<Result<Description>> describe_one(client::Cluster* cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(Deployment deployment, co_await find_deployment(*cluster, topic));
    Description description{.deployment = std::move(deployment)};
    auto state = co_await read_state(*cluster, topic);
    if (!state) co_return description;
    // The status of an earlier definition says nothing about this one.
    if (state->status && state->status->revision != revision_of(description.deployment.definition))
        state->status.reset();
    const std::string& input = description.deployment.pipeline.input;
    if (state->progress && !input.empty() && state->progress->input == input)
        description.lag = co_await lag_of(cluster, *state->progress);
    description.state = *std::move(state);
    co_return description;
}

}  // namespace

std::string Deployment::target() const {
    if (!pipeline.signature.empty()) return "SQL " + pipeline.signature;
    if (!pipeline.function.empty()) return "function " + pipeline.function;
    if (pipeline.webhook.empty()) return joined(pipeline.outputs, ",", std::identity());
    const std::string& url = pipeline.webhook;
    const std::size_t begin = url.contains("://") ? url.find("://") + 3 : 0;
    const std::string place = url.substr(begin, url.find_first_of("/?#", begin) - begin);
    return url.substr(0, begin) + place.substr(place.rfind('@') + 1);
}

Task<Result<Deployment>> find_deployment(client::Cluster& cluster, std::string topic) {
    const Instant deadline = cluster.default_deadline();
    const client::ConfigTarget target{.name = topic};
    DLOG_CO_TRY_ASSIGN(const auto described,
                       co_await client::describe_settings(cluster, target, deadline));
    std::map<std::string_view, std::string> settings;
    for (const client::Setting& one : described) settings[one.name] = one.value.value_or("");
    auto pipeline = schema::parse_pipeline(settings[schema::kPipelineSetting]);
    if (!pipeline) {
        co_return client::refused("the topic " + printable(topic) +
                                  " does not store a function or trigger");
    }
    cluster.forget_topic(topic);
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr info, co_await cluster.shape_of(topic, deadline));
    const std::string id = metadata::topic_id_hex(info->id);
    const auto owner = access::parse_caller(settings[schema::kPipelineOwnerSetting]);
    co_return Deployment{
        .topic = topic,
        .topic_id = id,
        .definition = settings[schema::kPipelineSetting],
        .pipeline = *std::move(pipeline),
        .owner = !owner            ? ""
                 : owner->is_owner ? "the node's owner"
                                   : owner->principal.text(),
        .is_enabled = settings[schema::kPipelineEnabledSetting] == id,
        .is_copy = !settings[client::kMirrorSourceSetting].empty(),
        .is_unaligned = settings[schema::kPipelineEnabledSetting] == schema::kUnalignedPipeline};
}

std::string_view Description::state_name() const {
    const schema::Pipeline& pipeline = deployment.pipeline;
    if (deployment.is_copy) return "mirrored";
    // SQL calls a function without privileges or side effects, so nothing needs to enable it.
    if (!deployment.is_enabled) return pipeline.signature.empty() ? "paused" : "ready";
    if (!state) return "unknown";
    if (!state->status) return "starting";
    if (state->status->kind == Status::Kind::kRunning && pipeline.input.empty()) return "ready";
    return name_of(state->status->kind);
}

std::string Description::error() const {
    if (deployment.is_unaligned) return "it may repeat or skip records, so resuming needs --force";
    const bool is_run = deployment.is_enabled && !deployment.is_copy;
    return is_run && state && state->status ? state->status->message : "";
}

std::string Description::json() const {
    const auto text = [](std::string_view value) {
        return value.empty() ? "null" : json_string(value);
    };
    const auto count = [this](std::int64_t Counts::* member) {
        return state && state->progress ? std::to_string(state->progress->counts.*member) : "null";
    };
    return json_object({{"name", json_string(deployment.name())},
                        {"kind", json_string(deployment.kind())},
                        {"state", json_string(state_name())},
                        {"error", text(error())},
                        {"owner", text(deployment.owner)},
                        {"input", text(deployment.pipeline.input)},
                        {"rule", text(deployment.pipeline.rule)},
                        {"target", json_string(deployment.target())},
                        {"module", text(deployment.pipeline.module.sha256)},
                        {"lag", lag ? std::to_string(*lag) : "null"},
                        {"delivered", count(&Counts::delivered)},
                        {"written", count(&Counts::written)},
                        {"missed", count(&Counts::missed)},
                        {"rule_errors", count(&Counts::errors)}});
}

Task<Result<std::vector<Description>>> describe_all(client::Cluster& cluster, std::string ending) {
    DLOG_CO_TRY_ASSIGN(auto topics, co_await cluster.all_topics(cluster.default_deadline()));
    std::ranges::sort(topics, {}, [](const client::TopicInfoPtr& topic) { return topic->name; });
    std::vector<Description> descriptions;
    for (const client::TopicInfoPtr& topic : topics) {
        if (!schema::is_pipeline_name(topic->name) || !topic->name.ends_with(ending)) continue;
        auto one = co_await describe_one(&cluster, topic->name);
        if (one) {
            descriptions.push_back(*std::move(one));
            continue;
        }
        // Skip a topic that was just deleted, is an ordinary one, or that the user may not see.
        const client::ErrorKind kind = one.error().kind;
        if (kind != client::ErrorKind::kBroker && kind != client::ErrorKind::kRefused)
            co_return unexpected(std::move(one).error());
    }
    co_return descriptions;
}

std::string log_entry_json(const LogEntry& entry) {
    return json_object(
        {{"time", json_string(utc_text(entry.time))}, {"text", json_string(entry.text)}});
}

port::Task<client::Result<std::vector<client::NodeActor>>> find_pipeline_actors(
    client::Cluster& cluster) {
    std::vector<client::NodeActor> all;
    DLOG_CO_TRY_ASSIGN(const auto pipelines, co_await describe_all(cluster, ""));
    for (const Description& one : pipelines) {
        all.push_back({std::string(one.deployment.kind()), one.deployment.name(),
                       std::string(one.state_name()), std::nullopt, one.lag, one.error()});
    }
    co_return all;
}

}  // namespace dlog::deployments
