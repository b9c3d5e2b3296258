/// All routes of the HTTP port except the console's.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/core.h"
#include "port/task.h"
#include "supervisor/service.h"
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

/// `home` is the core that serves HTTP; it outlives the routes, and so does `sql`.
/// `iceberg_dir` is where the engine publishes Iceberg's tables.
[[nodiscard]] std::vector<Route> routes(node::Core& home, supervisor::Service& sql,
                                        const std::string& iceberg_dir, Status status);

}  // namespace dlog::web
