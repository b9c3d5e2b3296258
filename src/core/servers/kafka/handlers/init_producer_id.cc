/// InitProducerId: an id and an epoch for an idempotent or a transactional producer.
#include "protocol/messages/init_producer_id.h"

#include <optional>
#include <variant>

#include "control/catalog_calls.h"
#include "control/producer_ids.h"
#include "coordination/runtime/transactions.h"
#include "coordination/transaction/owner.h"
#include "guard/tenants/accounts.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/handlers/transaction_errors.h"
#include "kafka/internal_net.h"
#include "kafka/transactional_id.h"
#include "node/core.h"
#include "node/health.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::InitProducerIdRequest;
using protocol::InitProducerIdResponse;
namespace transaction = coordination::transaction;

constexpr std::int16_t kFirstInitVersionWithFenced = 4;
constexpr Duration kFenceCatchUpTimeout = seconds(2);

void answer_with(InitProducerIdResponse& response, const transaction::Outcome& outcome) {
    response.error_code = outcome.error;
    if (outcome.error != ErrorCode::kNone) return;
    response.producer_id = outcome.producer.id.value;
    response.producer_epoch = outcome.producer.epoch.value;
}

port::Task<transaction::Outcome> start_plain(const Request* request) {
    const bool may_write =
        may_any_topic(*request, access::Operation::kWrite) || may_use_cluster(*request);
    if (!may_write) co_return transaction::Outcome{ErrorCode::kClusterAuthorizationFailed};
    const auto id = co_await control::next_producer_id(*request->core);
    if (!id) co_return transaction::Outcome{id.error()};
    co_return transaction::Outcome{.producer = {.id = *id, .epoch = ProducerEpoch(0)}};
}

/// The coordinator keeps the commit of an SQL id while a pending change names it. A coordinator
/// that was just elected may not know of that change yet.
port::Task<bool> await_pending_changes(const Request* request, std::string_view id) {
    node::Core* const core = request->core;
    if (!id.starts_with(transaction::kSqlIdPrefix) || request->listener == &inner_listener()) {
        co_return true;
    }
    co_return co_await control::catch_up_with_controller(
        core, core->ports.clock.now() + kFenceCatchUpTimeout);
}

port::Task<transaction::Outcome> start_transactional(const Request* request,
                                                     const InitProducerIdRequest* body) {
    const std::string& id = *body->transactional_id;
    if (!may_use_transactional_id(*request, id)) {
        co_return transaction::Outcome{ErrorCode::kTransactionalIdAuthorizationFailed};
    }
    // The request fences the id's producer.
    if (!request->caller->is_owner && !co_await node::await_metadata_lease(request->core))
        co_return transaction::Outcome{ErrorCode::kNotCoordinator};
    if (!tenants::Accounts::admit_coordination(*request->core, id, id.size()))
        co_return transaction::Outcome{ErrorCode::kPolicyViolation};
    const transaction::Producer expected{.id = ProducerId(body->producer_id),
                                         .epoch = ProducerEpoch(body->producer_epoch)};
    const bool has_id = expected.id != kNoProducer;
    const bool has_epoch = expected.epoch != transaction::kNoProducerEpoch;
    if (has_id != has_epoch) co_return transaction::Outcome{ErrorCode::kInvalidRequest};
    const ErrorCode served = co_await coordinators::ensure_transactions_topic(*request->core);
    if (served != ErrorCode::kNone) co_return transaction::Outcome{served};
    if (!co_await await_pending_changes(request, id)) {
        co_return transaction::Outcome{ErrorCode::kCoordinatorNotAvailable};
    }
    const coordinators::TransactionResult answer = co_await coordinators::call_transaction(
        request->core, id,
        transaction::Start{.transactional_id = id,
                           .timeout_ms = body->transaction_timeout_ms,
                           .expected = has_id ? std::optional(expected) : std::nullopt});
    if (!answer) co_return transaction::Outcome{answer.error()};
    co_return std::get<transaction::Outcome>(answer->message);
}

}  // namespace

port::Task<Response> handle_init_producer_id(Request request) {
    const auto body = decode_request<InitProducerIdRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    transaction::Outcome outcome;
    if (body->transactional_id) {
        outcome = co_await start_transactional(&request, &*body);
    } else {
        outcome = co_await start_plain(&request);
    }
    outcome.error = compatible_error(outcome.error, request.version >= kFirstInitVersionWithFenced);
    InitProducerIdResponse response;
    response.producer_epoch = -1;
    answer_with(response, outcome);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
