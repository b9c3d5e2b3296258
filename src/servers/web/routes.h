/// Every path of the HTTP port, but for those of the console.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/core.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::web {

/// The state of the whole process, for the pages that show it.
struct Status {
    /// Whether the node serves clients.
    std::function<bool()> is_ready;
    /// The metrics as Prometheus reads them. Asked before the node serves too.
    std::function<port::Task<std::string>()> metrics;
    /// The metrics of topics and groups that the caller may describe. Asked only while the node
    /// serves.
    std::function<port::Task<std::string>(access::Caller)> topic_metrics;
};

/// `home` is the core that serves HTTP; it outlives the routes, and so does `sql`.
/// `iceberg_folder` is where the engine publishes Iceberg's tables.
[[nodiscard]] std::vector<Route> routes(node::Core& home, supervisor::Service& sql,
                                        const std::string& iceberg_folder, Status status);

}  // namespace dlog::web
