#include "console/view_route.h"

#include "base/json.h"
#include "client/admin/node_actors.h"
#include "client/admin/views.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

port::Task<http::Response> get_view(const Request* request) {
    if (request->at) {
        co_return web::json_rejection(400, "The status of a view has no history.",
                                      "Omit the parameter at.");
    }
    const auto view =
        co_await client::describe_view(request->cluster, request->rest, request->deadline);
    if (!view) co_return web::rejection_of(view.error());
    if (view->query().empty()) co_return web::json_rejection(404, "The topic is not a view.");
    co_return web::json_response(client::view_json(*view));
}

port::Task<http::Response> get_node_actors(const Request* request) {
    if (request->at) {
        co_return web::json_rejection(400, "The list of the node's actors has no history.",
                                      "Omit the parameter at.");
    }
    const auto all =
        co_await client::find_node_actors(request->cluster, request->context.node_actors);
    if (!all) co_return web::rejection_of(all.error());
    co_return web::json_response(json_array(*all, client::node_actor_json));
}

}  // namespace dlog::console
