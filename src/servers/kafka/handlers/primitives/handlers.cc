#include "kafka/handlers/primitives/handlers.h"

#include <string>
#include <utility>

#include "issuers/generators.h"
#include "issuers/leases.h"
#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "protocol/messages/generate_ids.h"
#include "protocol/messages/update_lease.h"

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
         .user = request.caller->principal.text()});
    GenerateIdsResponse response;
    if (unpack_outcome(first, response)) response.first = **first;
    co_return respond(request, response);
}

port::Task<Response> handle_update_lease(Request request) {
    using protocol::UpdateLeaseResponse;
    auto body = decode_request<protocol::UpdateLeaseRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const auto operation = static_cast<primitives::Operation>(body->operation);
    const node::MetadataPtr view = request.core->view;
    // Describing a lease takes Read instead of Write.
    ApiEntry api = *request.api;
    if (operation == primitives::Operation::kDescribe) api.on_topics = access::Operation::kRead;
    const ApiEntry* const listed = std::exchange(request.api, &api);
    const NamedTopic table = find_topic(request, *view, body->table);
    request.api = listed;
    if (table.topic == nullptr) co_return reject_all<UpdateLeaseResponse>(request, table.error);
    auto lease = co_await request.core->part<issuers::Leases>().serve(
        table.topic, {.operation = operation,
                      .name = std::move(body->name),
                      .holder = std::move(body->holder),
                      .value = std::move(body->value),
                      .ttl = milliseconds(body->ttl_ms),
                      .token = body->token});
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
