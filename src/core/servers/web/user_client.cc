#include "web/user_client.h"

#include <string>

#include "guard/core_guard.h"
#include "kafka/authorization.h"
#include "kafka/gateway.h"
#include "port/spawn.h"
#include "protocol/error_code.h"
#include "web/json_response.h"

namespace dlog::web {

namespace {

using protocol::ErrorCode;

/// The client id that identifies HTTP requests in quotas and in the audit log.
constexpr std::string_view kClientId = "dlog-http";

int client_error_status(const client::Error& error) {
    if (error.kind != client::ErrorKind::kBroker) {
        const bool is_rejected = error.kind == client::ErrorKind::kRefused ||
                                 error.kind == client::ErrorKind::kBadRequest;
        return is_rejected ? 400 : 503;
    }
    switch (error.code) {
        case ErrorCode::kTopicAuthorizationFailed:
        case ErrorCode::kGroupAuthorizationFailed:
        case ErrorCode::kClusterAuthorizationFailed:
        case ErrorCode::kTransactionalIdAuthorizationFailed:
            return 403;
        case ErrorCode::kUnknownTopicOrPartition:
        case ErrorCode::kGroupIdNotFound:
            return 404;
        case ErrorCode::kTopicAlreadyExists:
            return 409;
        case ErrorCode::kThrottlingQuotaExceeded:
            return 429;
        default:
            return error.is_retriable() ? 503 : 400;
    }
}

}  // namespace

UserClient::UserClient(node::Core& core, access::Caller caller, port::StopSignal& gone,
                       std::string_view client_id)
    : hold_(core.work.enter()),
      net_(core.part<kafka::Gateway>(), std::move(caller)),
      ports_{.clock = core.ports.clock,
             .disk = core.ports.disk,
             .net = net_,
             .spawn = core.ports.spawn,
             .entropy = core.ports.entropy,
             .log = core.ports.log},
      cluster_(ports_,
               {.bootstrap = {kafka::inner_address(core.config.node_id)},
                .connection = {.client_id = std::string(client_id.empty() ? kClientId : client_id)},
                .backoff_max = milliseconds(250),
                .unknown_topic_tries = 1}),
      on_gone_(gone, [this] { cluster_.close(); }),
      on_stop_(core.stopping, [this] { cluster_.close(); }) {}

port::Task<void> UserClient::close() {
    // A signal may have resumed the caller from within `cluster_.close`.
    co_await port::yield(ports_.spawn);
    cluster_.close();
    // Yield so that the connections closed above can finish on this core.
    co_await port::yield(ports_.spawn);
}

bool may(const node::Core& core, const access::Caller& caller, access::Operation operation,
         access::ResourceType type, std::string_view name) {
    return core.view->state().rules().may(core.config.access, caller, operation, type, name);
}

port::Task<void> audit_change(node::Core* core, access::Caller caller, std::string_view action,
                              std::string resources, std::optional<client::Error> error) {
    std::string outcome = "done";
    if (error) {
        const bool has_code = error->kind == client::ErrorKind::kBroker;
        outcome = has_code ? std::string(protocol::error_code_name(error->code)) : error->text();
    }
    // Any client can cause rejections, so they are rate-limited.
    co_await core->part<guard::CoreGuard>().audit.write(
        {.event = "change",
         .caller = &caller,
         .client_id = kClientId,
         .action = action,
         .resources = resources,
         .outcome = outcome,
         .is_rejected = error && client_error_status(*error) != 503});
}

http::Response rejection_of(const client::Error& error) {
    const int status = client_error_status(error);
    return json_rejection(status, error.text(),
                          status == 403 ? "`dlog acl test` shows which ACL applies." : "");
}

}  // namespace dlog::web
