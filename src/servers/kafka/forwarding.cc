#include "kafka/forwarding.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "control/caller_fields.h"
#include "control/controller_calls.h"
#include "kafka/api_table.h"
#include "kafka/audit_events.h"
#include "kafka/capabilities.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

control::ClientCall call_of(const Request& request) {
    DLOG_ASSERT(capability_of(request) == nullptr, request.api->name);
    control::ClientCall call;
    call.api_key = request.api->key;
    call.api_version = request.version;
    call.correlation_id = request.correlation_id;
    call.client_id = request.client_id;
    call.peer = request.peer;
    call.body = request.body;
    control::put_caller(call, *request.caller);
    call.has_token = request.caller->has_token;
    call.has_user_id = request.caller->user_id != 0;
    return call;
}

Response forwarded_response(Buffer frame) {
    Response response;
    response.parts.emplace_back(std::move(frame));
    return response;
}

}  // namespace

port::Task<Response> handle_on_controller(Request request) {
    node::Core& core = *request.core;
    // The controller would not see the caveats. The local handler denies the request.
    if (core.shared.cluster == nullptr || capability_of(request) != nullptr)
        co_return co_await handle_audited(std::move(request));
    bool is_learned = true;
    std::optional<Buffer> frame =
        co_await control::forward_request(core, call_of(request), &is_learned);
    // Do not report success before this node has applied the change: the client would expect, for
    // example, a new ACL to be in effect here.
    if (!is_learned)
        co_return broken_request("this node has not yet applied the change that it forwarded");
    // No other node is the controller. The local handler responds, possibly with a no-controller
    // error.
    if (!frame) co_return co_await handle_audited(std::move(request));
    co_return forwarded_response(*std::move(frame));
}

port::Task<std::optional<Response>> forward_to_controller(Request* request) {
    node::Core& core = *request->core;
    if (core.shared.cluster == nullptr || capability_of(*request) != nullptr)
        co_return std::nullopt;
    std::optional<Buffer> frame = co_await control::forward_request(core, call_of(*request));
    if (!frame) co_return std::nullopt;
    co_return forwarded_response(*std::move(frame));
}

}  // namespace dlog::kafka
