#include "kafka/forwarding.h"

#include <optional>
#include <utility>

#include "control/controller_calls.h"
#include "kafka/api_table.h"
#include "kafka/audited.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

control::ClientCall call_of(const Request& request) {
    control::ClientCall call;
    call.api_key = request.api->key;
    call.api_version = request.version;
    call.correlation_id = request.correlation_id;
    call.client_id = request.client_id;
    call.peer = request.peer;
    call.body = request.body;
    call.principal = request.caller->principal.text();
    call.groups = request.caller->groups;
    call.host = request.caller->host;
    call.is_owner = request.caller->is_owner;
    call.has_token = request.caller->has_token;
    return call;
}

Response forwarded_response(Buffer frame) {
    Response response;
    response.parts.emplace_back(std::move(frame));
    return response;
}

}  // namespace

port::Task<Response> answer_by_controller(Request request) {
    node::Core& core = *request.core;
    if (core.shared.cluster == nullptr) co_return co_await handle_audited(std::move(request));
    bool is_learned = true;
    std::optional<Buffer> frame =
        co_await control::ask_as_client(core, call_of(request), &is_learned);
    // A client that hears of a new rule counts on it at this node.
    if (!is_learned) co_return broken_request("this node has not heard of the change that it took");
    // Without a controller elsewhere the handler answers, if only that there is none.
    if (!frame) co_return co_await handle_audited(std::move(request));
    co_return forwarded_response(*std::move(frame));
}

port::Task<std::optional<Response>> ask_other_controller(Request* request) {
    node::Core& core = *request->core;
    if (core.shared.cluster == nullptr) co_return std::nullopt;
    std::optional<Buffer> frame = co_await control::ask_as_client(core, call_of(*request));
    if (!frame) co_return std::nullopt;
    co_return forwarded_response(*std::move(frame));
}

}  // namespace dlog::kafka
