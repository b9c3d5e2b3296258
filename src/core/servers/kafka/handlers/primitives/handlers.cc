#include "kafka/handlers/primitives/handlers.h"

#include <utility>

#include "access/tenant.h"
#include "control/controller.h"
#include "guard/tenants/accounts.h"
#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/site_lease.h"
#include "protocol/messages/generate_ids.h"
#include "protocol/messages/update_lease.h"
#include "snapshots/issuers/generators.h"
#include "snapshots/issuers/leases.h"

namespace dlog::kafka {

namespace {

/// Returns true if `outcome` has a value, and otherwise puts its error into the response.
template <class Message, class T>
bool unpack_outcome(issuers::Outcome<T>& outcome, Message& response) {
    if (!outcome) {
        response.error_code = outcome.error();
    } else if (!*outcome) {
        response.error_code = protocol::ErrorCode::kInvalidRequest;
        response.error_kind = static_cast<std::int8_t>(outcome->error().kind);
        response.error_message = std::move(outcome->error().message);
    }
    return outcome && *outcome;
}

/// Runs on the controller's core. The token is a reading of this node's monotonic clock, from which
/// a later grant is measured. A grant that was delayed on its way therefore ends no later.
port::Task<protocol::UpdateLeaseResponse> update_site_lease(
    node::Core* core, const protocol::UpdateLeaseRequest* request) {
    node::SiteLease& lease = core->part<node::SiteLease>();
    const Instant start{request->token};
    const Duration ttl = milliseconds(request->ttl_ms);
    // A grant for an earlier process is ignored, and the response has a token of this one.
    if (static_cast<primitives::Operation>(request->operation) == primitives::Operation::kRenew &&
        request->value == lease.incarnation() && start <= core->ports.clock.exact_now() &&
        ttl >= primitives::kTtlMin && ttl <= primitives::kTtlMax &&
        request->name.size() <= primitives::kNameBytesMax) {
        for (node::Core* const other : core->shared.cores) {
            co_await node::on(core, other, [&](node::Core& there) {
                there.part<node::SiteLease>().grant(request->name,
                                                    primitives::valid_until(start, ttl));
            });
        }
    }
    protocol::UpdateLeaseResponse response;
    response.holder = node::site_lease_id(*core);
    response.value = lease.incarnation();
    response.token = core->ports.clock.exact_now().ns;
    response.remaining_ms = static_cast<std::int32_t>(lease.remaining().ms());
    response.is_controller =
        core->shared.cluster == nullptr || core->shared.controller->read_index().has_value();
    co_return response;
}

/// A grant overrides the setting `mirror.site.lease`, so it takes the privilege to change that.
port::Task<Response> handle_site_lease(Request* request, const protocol::UpdateLeaseRequest* body) {
    ApiEntry api = *request->api;
    api.on_cluster = access::Operation::kAlterConfigs;
    const ApiEntry* const listed = std::exchange(request->api, &api);
    const bool is_allowed = may_use_cluster(*request);
    request->api = listed;
    if (!is_allowed) {
        co_return reject_all<protocol::UpdateLeaseResponse>(
            *request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    node::Core* const home = request->core;
    const auto response =
        co_await node::on(home, &home->other(node::kControllerCore),
                          [body](node::Core& there) { return update_site_lease(&there, body); });
    co_return respond(*request, response);
}

}  // namespace

port::Task<Response> handle_generate_ids(Request request) {
    using protocol::ErrorCode;
    using protocol::GenerateIdsResponse;
    const auto body = decode_request<protocol::GenerateIdsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    // The rule is that of producer ids (KIP-679).
    if (!may_any_topic(request, access::Operation::kWrite) && !may_use_cluster(request))
        co_return reject_all<GenerateIdsResponse>(request, ErrorCode::kClusterAuthorizationFailed);
    const auto series = static_cast<primitives::Series>(body->kind);
    if (series != primitives::Series::kSnowflake && series != primitives::Series::kTimestamp)
        co_return reject_all<GenerateIdsResponse>(request, ErrorCode::kInvalidRequest);
    auto first = co_await request.core->part<issuers::Generators>().generate(
        {.series = series,
         .count = body->count,
         .after_ns = series == primitives::Series::kTimestamp ? body->after : 0,
         .user = access::charged_principal(*request.caller)});
    GenerateIdsResponse response;
    if (unpack_outcome(first, response)) response.first = **first;
    co_return respond(request, response);
}

port::Task<Response> handle_update_lease(Request request) {
    using protocol::UpdateLeaseResponse;
    auto body = decode_request<protocol::UpdateLeaseRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (body->table == primitives::kSiteLeaseTable)
        co_return co_await handle_site_lease(&request, &*body);
    const auto operation = static_cast<primitives::Operation>(body->operation);
    const node::MetadataPtr view = request.core->view;
    // Describing a lease takes Read instead of Write.
    ApiEntry api = *request.api;
    if (operation == primitives::Operation::kDescribe) api.on_topics = access::Operation::kRead;
    const ApiEntry* const listed = std::exchange(request.api, &api);
    const NamedTopic table = find_topic(request, *view, body->table);
    request.api = listed;
    if (table.topic == nullptr) co_return reject_all<UpdateLeaseResponse>(request, table.error);
    if (operation == primitives::Operation::kAcquire && !table.topic->tenant.empty() &&
        !tenants::Accounts::of(*request.core)
             .admit_write(view->state(), *table.topic, request.body.size()))
        co_return reject_all<UpdateLeaseResponse>(request, protocol::ErrorCode::kPolicyViolation);
    // Otherwise a lock could have one holder at each site.
    constexpr auto kNoSiteLease = protocol::ErrorCode::kNotEnoughReplicas;
    if (!node::may_acknowledge_writes(*request.core))
        co_return reject_all<UpdateLeaseResponse>(request, kNoSiteLease);
    auto lease = co_await request.core->part<issuers::Leases>().serve(
        table.topic, {.operation = operation,
                      .name = std::move(body->name),
                      .holder = std::move(body->holder),
                      .value = std::move(body->value),
                      .ttl = milliseconds(body->ttl_ms),
                      .token = body->token});
    if (!node::may_acknowledge_writes(*request.core))
        co_return reject_all<UpdateLeaseResponse>(request, kNoSiteLease);
    UpdateLeaseResponse response;
    if (unpack_outcome(lease, response)) {
        response.holder = std::move((*lease)->holder);
        response.value = std::move((*lease)->value);
        response.token = (*lease)->token;
        response.ttl_ms = static_cast<std::int32_t>((*lease)->ttl.ms());
        response.remaining_ms = static_cast<std::int32_t>((*lease)->remaining.ms());
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
