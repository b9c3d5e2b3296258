#include "console/topic_routes.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/admin/descriptions.h"
#include "client/admin/dropped_topics.h"
#include "client/admin/overview.h"
#include "client/admin/topic_check.h"
#include "console/browse_route.h"
#include "console/change_request.h"
#include "console/group_route.h"
#include "console/live_route.h"
#include "console/produce_route.h"
#include "kafka/internal_topics.h"
#include "sasl/json.h"
#include "schema/pipeline.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using access::Operation;
using http::Response;
using port::Task;

namespace {

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kHoursMax = 24 * 366 * 10;
constexpr std::int64_t kStepsMax = 200;

// ---- Describing topics

/// The history records neither replicas nor the settings that the topic inherited from its node.
Task<Response> topic_from_history(const Request* request, std::string name) {
    auto looks = co_await looks_asked(request);
    if (!looks) co_return std::move(looks).error();
    const auto may_do = [&](Operation operation) {
        return web::may(request->core(), request->caller, operation, access::ResourceType::kTopic,
                        name);
    };
    if (!may_do(Operation::kDescribe)) {
        co_return web::rejection_of(
            client::broker_error(protocol::ErrorCode::kTopicAuthorizationFailed, "topic " + name));
    }
    const monitor::Snapshot& look = *looks->now;
    const auto place = look.topics->find(name);
    monitor::VisibleScope scope = scope_of(request->core(), request->caller);
    if (!place || !scope.topics_of(look)[*place])
        co_return web::json_rejection(404, "The topic did not exist at that time.");
    const monitor::Topic& topic = look.topics->all()[*place];
    client::TopicInfo info{.name = name, .id = topic.id};
    client::TopicDescription described;
    for (const monitor::PartitionSnapshot& partition : look.partitions_of(topic)) {
        info.partitions.push_back({.leader = partition.leader});
        described.first.push_back({.offset = partition.first});
        described.last.push_back({.offset = partition.end});
    }
    described.topic = std::make_shared<const client::TopicInfo>(std::move(info));
    if (may_do(Operation::kDescribeConfigs)) {
        described.settings.emplace();
        for (const auto& [key, value] :
             metadata::TopicSpec{*topic.settings, *topic.descriptor}.settings()) {
            // It may hold the credentials of an owner whom the present ACLs do not name.
            if (key == schema::kPipelineSetting) continue;
            described.settings->push_back({key, value, client::ConfigOrigin::kTopic});
        }
    }
    co_return web::json_response(client::topic_json(described));
}

/// Counts the records written before each given time, using each partition's time index.
class TimeCounts {
  public:
    TimeCounts(const Request& request, client::TopicInfoPtr topic, std::vector<Timestamp> times)
        : request_(request),
          topic_(std::move(topic)),
          times_(std::move(times)),
          counts_(times_.size()) {}

    /// Returns one cumulative count per time. Only the differences between them are meaningful.
    Task<client::Result<std::vector<std::int64_t>>> count() {
        ends_ = co_await offsets_at(client::kLatestOffset);
        DLOG_CO_TRY(co_await count_at(0));
        DLOG_CO_TRY(co_await count_at(times_.size() - 1));
        DLOG_CO_TRY(co_await count_between(0, times_.size() - 1));
        co_return counts_;
    }

  private:
    using Offsets = std::map<client::PartitionName, Offset>;

    Task<Offsets> offsets_at(Timestamp time) {
        co_return co_await client::list_cluster_offsets(request_.cluster, {&topic_, 1}, time,
                                                        request_.deadline);
    }

    Task<client::Result<void>> count_at(std::size_t i) {
        const Offsets later = co_await offsets_at(times_[i]);
        for (const auto& [partition, end] : ends_) {
            const auto found = later.find(partition);
            if (found == later.end()) {
                co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut,
                                                   .detail = "offsets of topic " + topic_->name});
            }
            counts_[i] += (found->second == kNoOffset ? end : std::min(found->second, end)).value;
        }
        co_return client::Result<void>();
    }

    /// Bisects the time range. An interval without records needs no further requests.
    Task<client::Result<void>> count_between(std::size_t from, std::size_t to) {
        if (counts_[from] == counts_[to]) {
            for (std::size_t i = from; i < to; ++i) counts_[i] = counts_[to];
        } else if (to - from > 1) {
            const std::size_t middle = (from + to) / 2;
            DLOG_CO_TRY(co_await count_at(middle));
            DLOG_CO_TRY(co_await count_between(from, middle));
            DLOG_CO_TRY(co_await count_between(middle, to));
        }
        co_return client::Result<void>();
    }

    const Request& request_;
    const client::TopicInfoPtr topic_;
    const std::vector<Timestamp> times_;
    Offsets ends_;
    std::vector<std::int64_t> counts_;
};

Task<RouteResult<Response>> get_times(const Request* request, std::string name) {
    DLOG_CO_TRY_ASSIGN(const std::int64_t hours, int_parameter(*request, "hours", 24, kHoursMax));
    DLOG_CO_TRY_ASSIGN(const std::int64_t steps, int_parameter(*request, "steps", 96, kStepsMax));
    const auto topic = co_await request->cluster.shape_of(name, request->deadline);
    if (!topic) co_return web::rejection_of(topic.error());
    // The chart's time buckets are aligned to multiples of their length, and the last one contains
    // the requested time.
    const std::int64_t step_ms = hours * kHourMs / steps;
    const Timestamp until = request->at.value_or(request->core().shard.wall_now());
    const std::int64_t from_ms = (until.ms / step_ms + 1 - steps) * step_ms;
    std::vector<Timestamp> times;
    for (std::int64_t i = 0; i <= steps; ++i)
        times.push_back({std::clamp<std::int64_t>(from_ms + i * step_ms, 0, until.ms + 1)});
    TimeCounts counter(*request, *topic, std::move(times));
    const auto counts = co_await counter.count();
    if (!counts) co_return web::rejection_of(counts.error());
    std::vector<std::string> records;
    // Clamp at 0, because retention may delete records between two requests.
    for (std::size_t i = 1; i < counts->size(); ++i)
        records.push_back(
            std::to_string(std::max<std::int64_t>((*counts)[i] - (*counts)[i - 1], 0)));
    co_return web::json_response(json_object({{"from_ms", std::to_string(from_ms)},
                                              {"step_ms", std::to_string(step_ms)},
                                              {"records", json_array(records)}}));
}

// ---- Creating, altering and deleting topics

RouteResult<std::vector<std::string>> texts_in(const sasl::Json& body, const std::string& name) {
    if (!body.has(name)) return std::vector<std::string>();
    if (auto texts = body.texts(name)) return *std::move(texts);
    return unexpected(web::json_rejection(400, name + " must be a list of strings."));
}

RouteResult<std::vector<std::pair<std::string, std::string>>> settings_in(const sasl::Json& body) {
    DLOG_TRY_ASSIGN(const std::vector<std::string> texts, texts_in(body, "config"));
    std::vector<std::pair<std::string, std::string>> settings;
    for (const std::string& text : texts) {
        const std::size_t equals = text.find('=');
        if (equals == text.npos)
            return unexpected(web::json_rejection(400, '"' + text + "\" is not KEY=VALUE.",
                                                  "Example: retention.ms=86400000"));
        settings.emplace_back(text.substr(0, equals), text.substr(equals + 1));
    }
    return settings;
}

/// Returns -1, the node's default, if the member is missing.
RouteResult<std::int16_t> count_in(const sasl::Json& body, const std::string& name,
                                   std::int16_t most) {
    DLOG_TRY_ASSIGN(const auto count, integer_in(body, name, 1, most));
    return static_cast<std::int16_t>(count.value_or(-1));
}

Response outcome_of(const client::Result<void>& result, const std::string& name, bool is_dry) {
    if (!result) return web::rejection_of(result.error());
    return web::json_response(
        json_object({{"name", json_string(name)}, {"is_dry_run", json_bool(is_dry)}}));
}

client::Result<void> only_one(client::Result<std::vector<client::TopicOutcome>> outcomes) {
    if (!outcomes) return unexpected(std::move(outcomes).error());
    if (outcomes->size() == 1) return outcomes->front().result;
    return unexpected(client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "topics"});
}

Task<RouteResult<Response>> create(const Request* request) {
    DLOG_CO_TRY_ASSIGN(const Change change, requested_change(*request));
    client::NewTopic topic{.name = change.body.text("name").value_or("")};
    DLOG_CO_TRY_ASSIGN(topic.partition_count, count_in(change.body, "partitions", 10'000));
    DLOG_CO_TRY_ASSIGN(topic.replication_factor, count_in(change.body, "replication_factor", 16));
    DLOG_CO_TRY_ASSIGN(topic.configs, settings_in(change.body));
    client::Cluster& cluster = request->cluster;
    if (change.is_dry_run)
        co_return outcome_of(co_await client::check_new_topic(cluster, topic, request->deadline),
                             topic.name, true);
    std::vector<client::NewTopic> topics(1, topic);
    co_return outcome_of(
        only_one(co_await client::create_topics(cluster, std::move(topics), request->deadline)),
        topic.name, false);
}

Task<RouteResult<Response>> alter(const Request* request) {
    DLOG_CO_TRY_ASSIGN(const Change change, requested_change(*request));
    DLOG_CO_TRY_ASSIGN(const auto settings, settings_in(change.body));
    DLOG_CO_TRY_ASSIGN(const auto deleted, texts_in(change.body, "delete_config"));
    std::vector<client::SettingChange> changes;
    for (const auto& [name, value] : settings) changes.push_back({name, value});
    for (const std::string& name : deleted) changes.push_back({name, std::nullopt});
    if (changes.empty())
        co_return web::json_rejection(400, "Nothing to alter: specify config or delete_config.");
    const std::string& name = request->rest;
    co_return outcome_of(co_await client::alter_settings(
                             request->cluster, {client::ConfigTarget::Kind::kTopic, name},
                             std::move(changes), change.is_dry_run, request->deadline),
                         name, change.is_dry_run);
}

/// Returns the consumer groups visible to the user that have committed offsets for the topic.
Task<std::vector<std::string>> readers_of(const Request* request, std::string name) {
    const monitor::SnapshotPtr look = (co_await request->context.watcher.look()).now;
    const monitor::VisibleScope scope = scope_of(request->core(), request->caller);
    const auto place = look->topics->find(name);
    std::vector<std::string> readers;
    for (const monitor::GroupSnapshot& group : *look->groups) {
        const bool reads = std::ranges::any_of(
            group.commits, [&](const monitor::Commit& commit) { return commit.topic == place; });
        if (reads && scope.sees_group(group.id)) readers.push_back(group.id);
    }
    co_return readers;
}

Task<RouteResult<std::string>> id_of(const Request* request) {
    const auto topic = co_await request->cluster.shape_of(request->rest, request->deadline);
    if (!topic) co_return unexpected(web::rejection_of(topic.error()));
    co_return client::topic_id_text((*topic)->id);
}

Task<RouteResult<Response>> remove_topic(const Request* request) {
    DLOG_CO_TRY_ASSIGN(const bool is_dry, is_dry_run(*request, "id"));
    client::Cluster& cluster = request->cluster;
    const std::string& name = request->rest;
    if (topic_properties(name).is_internal)
        co_return web::json_rejection(400, kafka::kInternalTopicText);
    if (!request->core().config.delete_topic_enable)
        co_return web::json_rejection(
            400, "Cannot delete topics: delete.topic.enable is false on this node.");
    if (const std::string* const wanted = request->message.head.parameter("id")) {
        DLOG_CO_TRY_ASSIGN(const std::string id, co_await id_of(request));
        if (*wanted != id)
            co_return web::json_rejection(409, "The topic was deleted and recreated.",
                                          "Review the new topic first.");
    }
    if (!is_dry) {
        co_return outcome_of(only_one(co_await client::delete_topics(cluster, std::vector(1, name),
                                                                     request->deadline)),
                             name, false);
    }
    const auto checked = co_await client::check_topic_deletion(cluster, name, request->deadline);
    if (!checked) co_return web::rejection_of(checked.error());
    DLOG_CO_TRY_ASSIGN(const std::string id, co_await id_of(request));
    const std::vector<std::string> groups = co_await readers_of(request, name);
    co_return web::json_response(json_object({{"name", json_string(name)},
                                              {"is_dry_run", "true"},
                                              {"id", json_string(id)},
                                              {"groups", json_array(groups, json_string)}}));
}

/// Splits the path into the topic's name and the subpath, which begins with a slash.
std::pair<std::string, std::string_view> topic_and_subpath(const Request& request) {
    const std::size_t slash = std::min(request.rest.find('/'), request.rest.size());
    return {request.rest.substr(0, slash), std::string_view(request.rest).substr(slash)};
}

}  // namespace

Task<Response> get_topic(const Request* request) {
    const auto [name, below] = topic_and_subpath(*request);
    if (below == "/times") co_return co_await either(get_times(request, name));
    if (below == "/live") co_return co_await either(follow_topic(request, name));
    if (below == "/records") co_return co_await either(browse_topic(request, name));
    if (below == "/groups") co_return co_await either(get_topic_groups(request, name));
    if (!below.empty() || name.empty())
        co_return web::json_rejection(
            404, "There is no such path.",
            "Use /v1/topics/NAME, or add /times, /live, /records or /groups.");
    if (request->at) co_return co_await topic_from_history(request, name);
    const auto described =
        co_await client::describe_topic(request->cluster, name, request->deadline);
    co_return described ? web::json_response(client::topic_json(*described))
                        : web::rejection_of(described.error());
}

Task<Response> get_dropped_topics(const Request* request) {
    const auto topics = co_await client::list_dropped_topics(request->cluster, request->deadline);
    if (!topics) co_return web::rejection_of(topics.error());
    co_return web::json_response(client::dropped_topics_json(*topics));
}

Task<Response> create_topic(const Request* request) {
    return either(create(request));
}

Task<Response> post_to_topic(const Request* request) {
    const auto [name, below] = topic_and_subpath(*request);
    if (below == "/records") co_return co_await either(produce_record(request, name));
    co_return web::json_rejection(404, "There is no such path.", "Use /v1/topics/NAME/records.");
}

Task<Response> alter_topic(const Request* request) {
    return either(alter(request));
}

Task<Response> delete_topic(const Request* request) {
    return either(remove_topic(request));
}

}  // namespace dlog::console
