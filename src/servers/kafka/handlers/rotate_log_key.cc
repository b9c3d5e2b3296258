/// RotateLogKey: the cluster signs for its logs with another key from now on.
#include "protocol/messages/rotate_log_key.h"

#include "control/controller.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/authorization.h"
#include "ledger/key_transfer.h"
#include "ledger/log_keys.h"
#include "metadata/log_keys.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

using metadata::Refusal;
using protocol::ErrorCode;

/// Keys of other clusters lie where the own one does, so a thief has them too.
port::Task<Refusal> rotate_adopted(node::Core* core) {
    auto drawn = ledger::draw_adopted_keys(*core);
    if (!drawn) co_return Refusal{ErrorCode::kInvalidRequest, drawn.error()};
    if (drawn->keys.empty()) co_return Refusal{};
    for (const Refusal& refusal : co_await control::change(*core, *std::move(drawn))) {
        if (refusal.code != ErrorCode::kNone) co_return refusal;
    }
    co_return Refusal{};
}

port::Task<Refusal> rotate(node::Core* core, std::string* key) {
    if (Refusal refusal = co_await rotate_adopted(core); refusal.code != ErrorCode::kNone) {
        co_return refusal;
    }
    const auto drawn = ledger::draw_log_key(*core);
    if (!drawn) co_return Refusal{ErrorCode::kInvalidRequest, drawn.error()};
    const Refusal refusal = co_await control::change(*core, *drawn);
    if (refusal.code != ErrorCode::kNone) co_return refusal;
    const auto signer = ledger::signer_for(*core, core->shared.folder.meta.cluster_id);
    if (signer) *key = signer->verifier().text();
    co_return Refusal{};
}

}  // namespace

port::Task<Response> handle_rotate_log_key(Request request) {
    const auto body = decode_request<protocol::RotateLogKeyRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return refuse_all<protocol::RotateLogKeyResponse>(
            request, ErrorCode::kClusterAuthorizationFailed);
    }
    protocol::RotateLogKeyResponse response;
    const Refusal refusal = co_await rotate(request.core, &response.key);
    response.error_code = refusal.code;
    if (refusal.code != ErrorCode::kNone) response.error_message = refusal.message;
    co_return respond(request, response);
}

}  // namespace dlog::kafka
