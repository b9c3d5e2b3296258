#include "actors/node/routes.h"

#include <optional>
#include <string>
#include <string_view>

#include "access/tenant.h"
#include "actors/format.h"
#include "actors/replay.h"
#include "base/json.h"
#include "base/result.h"
#include "console/change_request.h"
#include "console/context.h"
#include "port/stop_signal.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

namespace {

port::Task<client::Result<actors::Replayed>> replay_as_user(const Request* request,
                                                            std::string type) {
    const ReadTurns::Turn turn =
        co_await request->context.turns.take(access::charged_user(request->caller.principal.name));
    // The request's own client stops when the browser leaves. Its open transaction would then block
    // the mailbox's hosts until it times out.
    port::StopSignal never;
    web::UserClient client(request->core(), request->caller, never);
    auto replayed = co_await actors::replay(client.cluster(), type, request->deadline);
    co_await client.close();
    co_return replayed;
}

port::Task<RouteResult<http::Response>> replay_actor_type(const Request* request) {
    constexpr std::string_view kAction = "/replay";
    if (!request->rest.ends_with(kAction))
        co_return web::json_rejection(404, "The only action of an actor type is replay.");
    const std::string type = request->rest.substr(0, request->rest.size() - kAction.size());
    DLOG_CO_TRY_ASSIGN(const bool is_dry, is_dry_run(*request));
    if (is_dry) co_return web::json_rejection(400, "A replay has no dry run.");
    const auto replayed = co_await replay_as_user(request, type);
    const std::optional<client::Error> error = replayed ? replayed->error : replayed.error();
    co_await web::audit_change(&request->core(), request->caller, "Produce",
                               "topic:" + type + ", topic:" + type + actors::kDeadSuffix, error);
    if (!replayed || (error && replayed->count + replayed->left == 0))
        co_return web::rejection_of(*error);
    co_return web::json_response(replayed->json());
}

/// `POST /v1/actors/TYPE/replay`, in the format of `dlog actor replay --json`.
port::Task<http::Response> post_to_actor_type(const Request* request) {
    return either(replay_actor_type(request));
}

constexpr Endpoint kActorEndpoints[] = {{"POST", "/v1/actors/", post_to_actor_type}};

}  // namespace

}  // namespace dlog::console

namespace dlog::actors {

std::vector<web::Route> console_routes(console::Console& console) {
    return console.routes_of(console::kActorEndpoints);
}

}  // namespace dlog::actors
