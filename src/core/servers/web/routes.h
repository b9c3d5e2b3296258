/// The routes of the HTTP port for status and sign-in.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/core.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::web {

/// Callbacks that report the process's state to the status endpoints.
struct Status {
    /// Whether the node serves clients.
    std::function<bool()> is_ready;
    /// Returns the metrics in Prometheus format. May be called before the node is serving.
    std::function<port::Task<std::string>()> metrics;
    /// Returns the metrics of the topics and groups that the caller may describe. Called only while
    /// the node is serving.
    std::function<port::Task<std::string>(access::Caller)> topic_metrics;
};

/// `home` is the core that serves HTTP; it outlives the routes.
[[nodiscard]] std::vector<Route> routes(node::Core& home, Status status);

}  // namespace dlog::web
