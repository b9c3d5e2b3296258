/// DescribeCluster: the nodes and the controller.
#include "protocol/messages/describe_cluster.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

// KIP-919's endpoint types.
constexpr std::int8_t kBrokerEndpoints = 1;
constexpr std::int8_t kControllerEndpoints = 2;

}  // namespace

port::Task<Response> handle_describe_cluster(Request request) {
    using protocol::ErrorCode;
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeClusterRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::DescribeClusterResponse response;
    response.endpoint_type = body->endpoint_type;
    response.cluster_id = core.shared.dir.meta.cluster_id;
    if (body->endpoint_type != kBrokerEndpoints) {
        response.error_code = body->endpoint_type == kControllerEndpoints
                                  ? ErrorCode::kMismatchedEndpointType
                                  : ErrorCode::kUnsupportedEndpointType;
        response.error_message = "This is a broker endpoint.";
        co_return respond(request, response);
    }
    response.controller_id = core.config.node_id.value;
    const node::MetadataPtr view = core.view;
    const PartitionLeaders leaders = co_await get_leaders(core, view, {});
    for (const auto& [id, node] : view->state().nodes()) {
        const bool is_fenced = !leaders.is_live(id);
        if (is_fenced && !body->include_fenced_brokers) continue;
        NodeAddress address = address_for(request, id, node);
        response.brokers.push_back({.broker_id = id.value,
                                    .host = std::move(address.host),
                                    .port = address.port,
                                    .rack = rack_of(node),
                                    .is_fenced = is_fenced});
    }
    if (body->include_cluster_authorized_operations) {
        response.cluster_authorized_operations =
            is_cluster_described(request)
                ? allowed_operations(request, access::ResourceType::kCluster, access::kClusterName)
                : 0;
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
