#include "console/group_route.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "client/admin/descriptions.h"
#include "client/admin/groups.h"
#include "client/admin/offset_reset.h"
#include "console/change_request.h"
#include "protocol/error_code.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

Task<Response> group_from_history(const Request* request) {
    const std::string& id = request->rest;
    auto looks = co_await looks_asked(request);
    if (!looks) co_return std::move(looks).error();
    const monitor::Snapshot& look = *looks->now;
    monitor::VisibleScope scope = scope_of(request->core(), request->caller);
    if (!scope.sees_group(id))
        co_return web::rejection_of(
            client::broker_error(protocol::ErrorCode::kGroupAuthorizationFailed, "group " + id));
    const monitor::GroupSnapshot* const group = look.find_group(id);
    if (group == nullptr)
        co_return web::json_rejection(404, "The group did not exist at that time.");
    const std::vector<bool>& is_seen = scope.topics_of(look);
    std::vector<client::Progress> partitions;
    for (const monitor::Commit& commit : group->commits) {
        const monitor::Topic& topic = look.topics->all()[commit.topic];
        const Offset end =
            look.partitions_of(topic)[static_cast<std::size_t>(commit.partition)].end;
        if (!is_seen[commit.topic] || end == kNoOffset) continue;
        partitions.push_back({.place = {topic.name, commit.partition},
                              .committed = commit.offset.value,
                              .end = end.value});
    }
    co_return web::json_response(client::group_json({.id = id, .state = group->state}, partitions));
}

// ---- Resetting offsets

constexpr std::size_t kAuditedResourcesMax = 100;

using OffsetResets = std::vector<client::OffsetReset>;

RouteResult<client::ResetTarget> target_in(const sasl::Json& body, Timestamp now) {
    client::ResetTarget target;
    DLOG_TRY_ASSIGN(target.shift, integer_in(body, "shift", INT64_MIN, INT64_MAX));
    DLOG_TRY_ASSIGN(const auto partition, integer_in(body, "partition", 0, INT32_MAX));
    const std::optional<std::string> to = body.text("to");
    const std::optional<std::string> topic = body.text("topic");
    if (to.has_value() == target.shift.has_value() ||
        (!topic && (partition || !body.is_null("topic")))) {
        return unexpected(web::json_rejection(
            400, "Specify either to or shift, and optionally a topic and its partition.",
            R"(Example: {"to": "earliest", "topic": "orders"})"));
    }
    if (topic) target.topics[*topic] = {};
    if (partition) target.topics[*topic].push_back(static_cast<std::int32_t>(*partition));
    if (!to) return target;
    const auto point = client::parse_start_point(*to, now);
    if (!point) return unexpected(web::json_rejection(400, point.error()));
    target.to = *point;
    return target;
}

RouteResult<OffsetResets> resets_in(const sasl::Json& body) {
    OffsetResets resets;
    for (const sasl::Json& json : body.objects("offsets")) {
        const std::optional<std::string> topic = json.text("topic");
        DLOG_TRY_ASSIGN(const auto partition, integer_in(json, "partition", 0, INT32_MAX));
        DLOG_TRY_ASSIGN(const auto from, integer_in(json, "from", 0, INT64_MAX));
        DLOG_TRY_ASSIGN(const auto to, integer_in(json, "to", 0, INT64_MAX));
        if (!topic || !partition || !to) break;
        resets.push_back({{*topic, static_cast<std::int32_t>(*partition)}, from.value_or(-1), *to});
    }
    if (!resets.empty() && resets.size() == body.length("offsets")) return resets;
    return unexpected(web::json_rejection(
        400, "offsets must be the list that the dry run returned.", "Use dry_run=true first."));
}

/// The coordinator checks each topic by itself, and would commit only some of the offsets.
client::Result<void> authorize_reset(const Request& request, const OffsetResets& resets) {
    constexpr access::Operation kRead = access::Operation::kRead;
    DLOG_TRY(authorize(request, kRead, access::ResourceType::kGroup, request.rest));
    for (const client::OffsetReset& reset : resets)
        DLOG_TRY(authorize(request, kRead, access::ResourceType::kTopic, reset.place.first));
    return {};
}

Response reject_reset(const client::Error& error) {
    if (error.kind != client::ErrorKind::kRefused) return web::rejection_of(error);
    return web::json_rejection(409, error.text(), "No offset was changed.");
}

Response reset_response(const OffsetResets& resets, bool is_dry) {
    return web::json_response(
        json_object({{"is_dry_run", json_bool(is_dry)},
                     {"offsets", json_array(resets, client::offset_reset_json)}}));
}

Task<RouteResult<Response>> preview_reset(const Request* request, sasl::Json body) {
    DLOG_CO_TRY_ASSIGN(client::ResetTarget target,
                       target_in(body, request->core().shard.wall_now()));
    const auto resets = co_await client::plan_offset_reset(request->cluster, request->rest,
                                                           std::move(target), request->deadline);
    if (!resets) co_return reject_reset(resets.error());
    DLOG_CO_TRY(as_route_result(authorize_reset(*request, *resets)));
    if (!resets->empty()) co_return reset_response(*resets, true);
    co_return web::json_rejection(409, "The group has no committed offsets to reset.",
                                  "To set initial offsets, specify a topic and a position.");
}

Task<RouteResult<Response>> preview_or_reset(const Request* request) {
    DLOG_CO_TRY_ASSIGN(const Change change, requested_change(*request));
    if (change.is_dry_run) co_return co_await preview_reset(request, change.body);
    DLOG_CO_TRY_ASSIGN(const OffsetResets resets, resets_in(change.body));
    client::Cluster& cluster = request->cluster;
    const std::string& group = request->rest;
    client::Result<void> done = authorize_reset(*request, resets);
    if (done) done = co_await client::check_offset_reset(cluster, group, resets, request->deadline);
    const bool is_sent = done.has_value();
    if (is_sent)
        done = co_await client::commit_offset_reset(cluster, group, resets, request->deadline);
    std::set<std::string> resources{"group:" + group};
    for (const client::OffsetReset& reset : resets) {
        if (resources.size() < kAuditedResourcesMax) resources.insert("topic:" + reset.place.first);
    }
    co_await web::audit_change(&request->core(), request->caller, "OffsetCommit", joined(resources),
                               done ? std::nullopt : std::optional(done.error()));
    if (done) co_return reset_response(resets, false);
    if (!is_sent || !done.error().is_retriable()) co_return reject_reset(done.error());
    co_return web::json_rejection(503, done.error().text(),
                                  "The offsets may have been reset. Check before you retry.");
}

}  // namespace

Task<Response> reset_group(const Request* request) {
    return either(preview_or_reset(request));
}

Task<RouteResult<Response>> get_topic_groups(const Request* request, std::string name) {
    DLOG_CO_TRY(as_route_result(
        authorize(*request, access::Operation::kDescribe, access::ResourceType::kTopic, name)));
    DLOG_CO_TRY_ASSIGN(const monitor::Snapshots looks, co_await looks_asked(request));
    const monitor::Snapshot& look = *looks.now;
    monitor::VisibleScope scope = scope_of(request->core(), request->caller);
    const auto place = look.topics->find(name);
    // A privilege on a name does not extend to an earlier topic of that name.
    if (!place || !scope.topics_of(look)[*place]) co_return web::json_response("[]");
    std::vector<std::string> groups;
    for (const monitor::GroupSnapshot& group : *look.groups) {
        std::size_t partition_count = 0;
        std::optional<std::int64_t> lag = 0;
        for (const monitor::Commit& commit : group.commits) {
            if (commit.topic != place) continue;
            ++partition_count;
            const auto partitions = look.partitions_of(look.topics->all()[commit.topic]);
            const Offset end = partitions[static_cast<std::size_t>(commit.partition)].end;
            if (end == kNoOffset) lag.reset();
            if (lag && commit.offset < end) *lag += end.since(std::max(commit.offset, Offset{0}));
        }
        if (partition_count == 0 || !scope.sees_group(group.id)) continue;
        groups.push_back(json_object({{"id", json_string(group.id)},
                                      {"state", json_string(group.state)},
                                      {"members", std::to_string(group.members)},
                                      {"partitions", std::to_string(partition_count)},
                                      {"lag", lag ? std::to_string(*lag) : "null"}}));
    }
    co_return web::json_response(json_array(groups));
}

Task<Response> get_group(const Request* request) {
    if (request->at) co_return co_await group_from_history(request);
    client::Cluster& cluster = request->cluster;
    const auto group = co_await client::describe_group(cluster, request->rest, request->deadline);
    if (!group) co_return web::rejection_of(group.error());
    const auto progress = co_await client::progress_of(cluster, &*group, request->deadline);
    if (!progress) co_return web::rejection_of(progress.error());
    co_return web::json_response(client::group_json(*group, *progress));
}

}  // namespace dlog::console
