/// UnregisterBroker: a node that is gone for good is forgotten (KIP-631).
#include "protocol/messages/unregister_broker.h"
#include "control/controller.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/authorization.h"
#include "node/core.h"

namespace dlog::kafka {

port::Task<Response> handle_unregister_broker(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::UnregisterBrokerRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return refuse_all<protocol::UnregisterBrokerResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    metadata::Refusal refusal =
        co_await control::change(core, metadata::RemoveNode{.node = NodeId(body->broker_id)});
    protocol::UnregisterBrokerResponse response;
    response.error_code = refusal.code;
    if (refusal.code != protocol::ErrorCode::kNone) {
        response.error_message = std::move(refusal.message);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
