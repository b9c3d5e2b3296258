#include "console/group_route.h"

#include <utility>
#include <vector>

#include "client/admin/descriptions.h"
#include "client/admin/groups.h"
#include "protocol/error_code.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

Task<Response> group_from_history(const Request* question) {
    const std::string& id = question->rest;
    auto looks = co_await looks_asked(question);
    if (!looks) co_return std::move(looks).error();
    const monitor::Snapshot& look = *looks->now;
    monitor::VisibleScope scope = scope_of(question->core(), question->caller);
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

}  // namespace

Task<Response> get_group(const Request* question) {
    if (question->at) co_return co_await group_from_history(question);
    client::Cluster& cluster = question->cluster;
    const auto group = co_await client::describe_group(cluster, question->rest, question->deadline);
    if (!group) co_return web::rejection_of(group.error());
    const auto progress = co_await client::progress_of(cluster, &*group, question->deadline);
    if (!progress) co_return web::rejection_of(progress.error());
    co_return web::json_response(client::group_json(*group, *progress));
}

}  // namespace dlog::console
