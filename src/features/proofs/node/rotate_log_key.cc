/// RotateLogKey: replaces the key with which the cluster signs its logs.
#include "protocol/messages/rotate_log_key.h"

#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "metadata/signing_keys.h"
#include "node/core.h"
#include "proofs/node/handlers.h"
#include "proofs/node/ledger/key_transfer.h"
#include "proofs/node/ledger/signing_keys.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using protocol::ErrorCode;

/// Rotates the imported signing keys that sign for topics promoted in this cluster. They are stored
/// with the cluster's own key, so they are compromised together with it.
port::Task<Rejection> rotate_adopted(node::Core* core) {
    auto drawn = ledger::generate_adopted_keys(*core);
    if (!drawn) co_return Rejection{ErrorCode::kInvalidRequest, drawn.error()};
    if (drawn->keys.empty()) co_return Rejection{};
    for (const Rejection& rejection : co_await control::change(*core, *std::move(drawn))) {
        if (rejection.code != ErrorCode::kNone) co_return rejection;
    }
    co_return Rejection{};
}

port::Task<Rejection> rotate(node::Core* core, std::string* key) {
    if (Rejection rejection = co_await rotate_adopted(core); rejection.code != ErrorCode::kNone) {
        co_return rejection;
    }
    const auto drawn = co_await ledger::generate_log_key(core);
    if (!drawn) co_return Rejection{ErrorCode::kInvalidRequest, drawn.error()};
    const Rejection rejection = co_await control::change(*core, *drawn);
    if (rejection.code != ErrorCode::kNone) co_return rejection;
    const auto signer = ledger::signer_for(*core, core->shared.dir.meta.cluster_id);
    if (signer) *key = signer->verifier().text();
    co_return Rejection{};
}

}  // namespace

port::Task<Response> handle_rotate_log_key(Request request) {
    const auto body = decode_request<protocol::RotateLogKeyRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::RotateLogKeyResponse>(
            request, ErrorCode::kClusterAuthorizationFailed);
    }
    protocol::RotateLogKeyResponse response;
    const Rejection rejection = co_await rotate(request.core, &response.key);
    response.error_code = rejection.code;
    if (rejection.code != ErrorCode::kNone) response.error_message = rejection.message;
    co_return respond(request, response);
}

}  // namespace dlog::kafka
