#include "console/console.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "console/access_edit_route.h"
#include "console/access_routes.h"
#include "console/cluster_routes.h"
#include "console/context.h"
#include "console/files.h"
#include "console/group_route.h"
#include "console/reporter.h"
#include "console/topic_routes.h"
#include "console/view_route.h"
#include "port/clock.h"
#include "sasl/json.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

namespace {

using http::Response;
using port::Task;

constexpr Duration kRequestTimeout = seconds(10);
constexpr std::size_t kBodyBytesMax = 64 << 10;

/// A node without a metadata lease may accept a revoked password or cookie. So it serves only these
/// descriptions, which the operator needs to find out what is wrong.
constexpr std::string_view kPathsWithoutLease[] = {"/v1/sign-in", "/v1/cluster",
                                                   "/v1/cluster/past"};

constexpr Endpoint kEntries[] = {
    {"GET", "/v1/sign-in", get_user},
    {"GET", "/v1/cluster", get_cluster},
    {"GET", "/v1/cluster/past", get_history},
    {"GET", "/v1/autopilot", get_autopilot},
    {"GET", "/v1/groups/", get_group},
    {"PATCH", "/v1/groups/", reset_group, sasl::Json::kBytesMax},
    {"GET", "/v1/dropped-topics", get_dropped_topics},
    {"POST", "/v1/topics", create_topic, kBodyBytesMax},
    {"GET", "/v1/topics/", get_topic},
    {"POST", "/v1/topics/", post_to_topic, sasl::Json::kBytesMax},
    {"PATCH", "/v1/topics/", alter_topic, kBodyBytesMax},
    {"DELETE", "/v1/topics/", delete_topic},
    {"GET", "/v1/views/", get_view},
    {"GET", "/v1/node-actors", get_node_actors},
    {"GET", "/v1/access", get_access},
    {"PATCH", "/v1/access", edit_access, kBodyBytesMax},
    {"GET", "/v1/access/test", test_access},
    {"GET", "/v1/tenants", get_tenants},
    {"GET", "/v1/compliance", get_compliance},
};

Task<Response> serve_route(Context* context, const Endpoint* entry, http::Request message,
                           access::Caller caller) {
    node::Core& core = context->core;
    auto at = web::time_asked(message.head, core.shard.wall_now());
    if (!at) co_return std::move(at).error();
    // The client connects lazily, only if the handler uses it.
    web::UserClient client(core, caller, *message.gone);
    const Request request{.context = *context,
                          .message = message,
                          .caller = caller,
                          .cluster = client.cluster(),
                          .rest = message.head.path.substr(entry->path.size()),
                          .at = *at,
                          .deadline = core.ports.clock.now() + kRequestTimeout};
    Response response = co_await entry->answer(&request);
    co_await client.close();
    co_return response;
}

Task<Response> answer_with_file(http::Request request) {
    co_return serve_file(request.head);
}

}  // namespace

Console::Console(node::Core& home, const std::function<Duration()>& cpu_time)
    : context_(std::make_unique<Context>(home)) {
    for (node::Core* const core : home.shared.cores) core->parts.add<Reporter>(*core, cpu_time);
}

Console::~Console() = default;

void Console::start() {
    context_->watcher.start();
}

Task<monitor::SnapshotPtr> Console::look() {
    co_return (co_await context_->watcher.look()).now;
}

std::vector<web::Route> Console::routes() {
    std::vector<web::Route> routes;
    // The static files contain no cluster data, so they need no authentication.
    for (const char* const path : {"/", "/assets/"}) {
        routes.push_back({.method = "GET",
                          .path = path,
                          .is_open = true,
                          .answer = [](http::Request request, const auto& /*caller*/) {
                              return answer_with_file(std::move(request));
                          }});
    }
    std::ranges::move(routes_of(kEntries), std::back_inserter(routes));
    return routes;
}

void Console::add_node_actors(client::NodeActorSource source) {
    context_->node_actors.push_back(source);
}

std::vector<web::Route> Console::routes_of(std::span<const Endpoint> endpoints) {
    std::vector<web::Route> routes;
    for (const Endpoint& entry : endpoints) {
        routes.push_back(
            {.method = std::string(entry.method),
             .path = std::string(entry.path),
             .body_bytes_max = entry.body_bytes_max,
             .answer =
                 [context = context_.get(), &entry](http::Request request, access::Caller caller) {
                     return serve_route(context, &entry, std::move(request), std::move(caller));
                 },
             .needs_metadata_lease = std::ranges::count(kPathsWithoutLease, entry.path) == 0});
    }
    return routes;
}

}  // namespace dlog::console
