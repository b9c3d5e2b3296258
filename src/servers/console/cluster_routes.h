/// The cluster as a whole, now and in the last hour.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/cluster`: an event for each look, or one object if JSON is asked for.
[[nodiscard]] port::Task<http::Response> tell_cluster(const Question* question);
/// `GET /v1/cluster/past?minutes=30&group=ID`: curves of records and lags.
[[nodiscard]] port::Task<http::Response> tell_past(const Question* question);

}  // namespace dlog::console
