/// The HTTP APIs of Prometheus, Jaeger and Loki. The SQL engine serves them with the caller's
/// privileges.
#pragma once

#include <memory>
#include <string>

#include "access/principal.h"
#include "node/core.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "web/route.h"
#include "wire/api/request.h"

namespace dlog::telemetry {

/// Handles all paths under `path`, unless a route with a longer path matches. `service` and `home`
/// must outlive the route.
[[nodiscard]] web::Route api_route(supervisor::Service& service, node::Core& home,
                                   std::string method, std::string path);

/// Returns the complete response, including error responses. `home` belongs to the calling core.
/// `gone` cancels the request and may be null. The timeout is two minutes, or the parameter
/// `timeout` if that is less.
[[nodiscard]] port::Task<api::Response> ask_api(supervisor::Service* service, port::Spawn* home,
                                                access::Caller caller, api::Request request,
                                                std::shared_ptr<port::StopSignal> gone);

}  // namespace dlog::telemetry
