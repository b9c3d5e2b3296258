/// The console's live tail of a topic: its newest records, followed by new ones as they arrive.
#pragma once

#include <string>

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/topics/NAME/live?find=TEXT&limit=300` sends at most one event per second: {"begins",
/// "records", "passed_over", "unsearched", "silent_partitions"}
/// (docs/guides/cluster/web-console.md). With `at`, the stream ends after the newest records as of
/// that time. On failure, the last event is {"error"}.
[[nodiscard]] port::Task<RouteResult<http::Response>> follow_topic(const Request* request,
                                                                   std::string name);

}  // namespace dlog::console
