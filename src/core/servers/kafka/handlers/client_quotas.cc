/// DescribeClientQuotas and AlterClientQuotas.
#include <utility>
#include <vector>

#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/client_quotas.h"
#include "node/core.h"
#include "node/peer_address.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/describe_client_quotas.h"

namespace dlog::kafka {

namespace {

using protocol::AlterClientQuotasRequest;
using protocol::AlterClientQuotasResponse;
using protocol::DescribeClientQuotasResponse;
using protocol::ErrorCode;

constexpr std::string_view kAddressType = "ip";

DescribeClientQuotasResponse::EntryData quota_description(const metadata::QuotaEntity& entity,
                                                          const metadata::QuotaValues& values) {
    DescribeClientQuotasResponse::EntryData entry;
    for (const auto& [type, name] : entity) {
        entry.entity.push_back(
            {.entity_type = std::string(metadata::entity_type_name(type)), .entity_name = name});
    }
    for (const auto& [key, value] : values) entry.values.push_back({.key = key, .value = value});
    return entry;
}

metadata::QuotaAlteration alteration(AlterClientQuotasRequest::EntryData& asked) {
    metadata::QuotaAlteration alteration;
    for (auto& part : asked.entity) {
        alteration.entity.emplace_back(std::move(part.entity_type), std::move(part.entity_name));
    }
    for (auto& operation : asked.ops) {
        alteration.operations.push_back(
            {.key = std::move(operation.key),
             .value = operation.remove ? std::nullopt : std::optional(operation.value)});
    }
    return alteration;
}

/// Converts IP addresses to the canonical form used for lookups. Returns false if one is invalid.
bool has_valid_address(metadata::QuotaAlteration& alteration) {
    for (auto& [type, name] : alteration.entity) {
        if (type != kAddressType || !name || name->empty()) continue;
        auto canonical = node::canonical_address(*name);
        if (!canonical) return false;
        name = *std::move(canonical);
    }
    return true;
}

void add_answer(AlterClientQuotasResponse& response, const metadata::NamedEntity& entity,
                metadata::Rejection rejection) {
    auto& answer = response.entries.emplace_back();
    answer.error_code = rejection.code;
    if (rejection.code != ErrorCode::kNone) answer.error_message = std::move(rejection.message);
    for (const auto& [type, name] : entity) {
        answer.entity.push_back({.entity_type = type, .entity_name = name});
    }
}

}  // namespace

port::Task<Response> handle_describe_client_quotas(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::DescribeClientQuotasRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        DescribeClientQuotasResponse rejection;
        rejection.error_code = ErrorCode::kClusterAuthorizationFailed;
        rejection.entries.reset();
        co_return respond(request, rejection);
    }
    std::vector<metadata::QuotaCondition> conditions;
    for (auto& component : body->components) {
        if (component.entity_type == kAddressType && component.match) {
            component.match = node::canonical_address(*component.match).value_or(*component.match);
        }
        conditions.push_back({.entity_type = std::move(component.entity_type),
                              .match_type = component.match_type,
                              .match = std::move(component.match)});
    }
    DescribeClientQuotasResponse response;
    auto filter = metadata::make_filter(conditions, body->strict);
    if (!filter) {
        response.error_code = filter.error().code;
        response.error_message = std::move(filter.error().message);
        response.entries.reset();
        co_return respond(request, response);
    }
    const metadata::ClientQuotasPtr quotas = core.view->state().client_quotas();
    if (quotas == nullptr) co_return respond(request, response);
    for (const auto& [entity, values] : quotas->matching(*filter)) {
        response.entries->push_back(quota_description(entity, values));
    }
    co_return respond(request, response);
}

port::Task<Response> handle_alter_client_quotas(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<AlterClientQuotasRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    AlterClientQuotasResponse response;
    note_dry_run(request, body->validate_only);
    metadata::AlterClientQuotas wanted{.alterations = {}, .validate_only = body->validate_only};
    const bool is_allowed = may_use_cluster(request);
    for (auto& entry : body->entries) {
        metadata::QuotaAlteration asked = alteration(entry);
        if (!is_allowed) {
            add_answer(response, asked.entity,
                       {ErrorCode::kClusterAuthorizationFailed, "Authorization failed."});
        } else if (has_valid_address(asked)) {
            wanted.alterations.push_back(std::move(asked));
        } else {
            add_answer(response, asked.entity,
                       {ErrorCode::kInvalidRequest,
                        "An ip entity must be an IPv4 or IPv6 address, such as 192.0.2.10."});
        }
    }
    auto reply = co_await control::change(core, std::move(wanted));
    for (auto& [entity, rejection] : reply) add_answer(response, entity, std::move(rejection));
    co_return respond(request, response);
}

}  // namespace dlog::kafka
