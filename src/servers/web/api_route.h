/// The HTTP APIs of Prometheus, Jaeger and Loki. The engine answers them, with the caller's rights.
#pragma once

#include <memory>
#include <string>

#include "access/principal.h"
#include "api/request.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::web {

/// Answers all below `path` that no route with a longer path has. `service` and `home` outlive the
/// route.
[[nodiscard]] Route api_route(supervisor::Service& service, const port::Ports& home, std::string method,
                              std::string path);

/// Returns the whole response, also if it is an error. `home` is of the calling core, and `gone`,
/// which may be null, cancels the request. It has two minutes, or less by its parameter `timeout`.
[[nodiscard]] port::Task<api::Response> ask_api(supervisor::Service* service, port::Spawn* home,
                                                access::Caller caller, api::Request request,
                                                std::shared_ptr<port::StopSignal> gone);

}  // namespace dlog::web
