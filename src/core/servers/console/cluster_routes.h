/// The console's endpoints for cluster state, current and over the last hour.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/cluster`: streams one event per snapshot, or returns one object if the client requests
/// JSON.
[[nodiscard]] port::Task<http::Response> get_cluster(const Request* request);
/// `GET /v1/cluster/past?minutes=30&group=ID`: time series of record counts and consumer lag.
[[nodiscard]] port::Task<http::Response> get_history(const Request* request);
[[nodiscard]] port::Task<http::Response> get_autopilot(const Request* request);

}  // namespace dlog::console
