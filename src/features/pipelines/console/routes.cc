#include "pipelines/console/routes.h"

#include "base/json.h"
#include "console/context.h"
#include "pipelines/deployments/describe.h"
#include "pipelines/deployments/state_topic.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

namespace {

http::Response reject_pipeline_history() {
    return web::json_rejection(400, "The state of functions and triggers has no history.",
                               "Omit the parameter at.");
}

/// `GET /v1/pipelines`, in the format of `dlog function list --json`.
port::Task<http::Response> get_pipelines(const Request* request) {
    if (request->at) co_return reject_pipeline_history();
    const auto all = co_await deployments::describe_all(request->cluster, "");
    if (!all) co_return web::rejection_of(all.error());
    co_return web::json_response(json_array(*all, [](const auto& one) { return one.json(); }));
}

/// `GET /v1/pipelines/TOPIC`: the log of a function or trigger, oldest line first.
port::Task<http::Response> get_pipeline_log(const Request* request) {
    if (request->at) co_return reject_pipeline_history();
    const auto found = co_await deployments::find_deployment(request->cluster, request->rest);
    if (!found) co_return web::rejection_of(found.error());
    const auto state = co_await deployments::read_state(request->cluster, request->rest);
    if (!state) co_return web::rejection_of(state.error());
    co_return web::json_response(json_array(state->log, deployments::log_entry_json));
}

constexpr Endpoint kPipelineEndpoints[] = {{"GET", "/v1/pipelines", get_pipelines},
                                           {"GET", "/v1/pipelines/", get_pipeline_log}};

}  // namespace

}  // namespace dlog::console

namespace dlog::pipelines {

std::vector<web::Route> console_routes(console::Console& console) {
    console.add_node_actors(deployments::find_pipeline_actors);
    return console.routes_of(console::kPipelineEndpoints);
}

}  // namespace dlog::pipelines
