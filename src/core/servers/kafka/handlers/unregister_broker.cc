/// UnregisterBroker: removes a permanently stopped node from the cluster (KIP-631).
#include "protocol/messages/unregister_broker.h"
#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"

namespace dlog::kafka {

port::Task<Response> handle_unregister_broker(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::UnregisterBrokerRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::UnregisterBrokerResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    metadata::Rejection rejection =
        co_await control::change(core, metadata::RemoveNode{.node = NodeId(body->broker_id)});
    protocol::UnregisterBrokerResponse response;
    response.error_code = rejection.code;
    if (rejection.code != protocol::ErrorCode::kNone) {
        response.error_message = std::move(rejection.message);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
