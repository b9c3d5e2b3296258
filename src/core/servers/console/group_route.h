/// The console's endpoints for consumer groups.
#pragma once

#include <string>

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/groups/ID`, in the format of `dlog group describe --json`. Historical responses omit
/// the members.
[[nodiscard]] port::Task<http::Response> get_group(const Request* request);

/// `GET /v1/topics/NAME/groups`: the groups with committed offsets in the topic, and their lag.
[[nodiscard]] port::Task<RouteResult<http::Response>> get_topic_groups(const Request* request,
                                                                       std::string name);

/// `PATCH /v1/groups/ID` resets offsets. A dry run takes {"to" or "shift", "topic", "partition"}
/// and returns {"offsets"}. The reset takes that response, so it applies exactly what was shown.
[[nodiscard]] port::Task<http::Response> reset_group(const Request* request);

}  // namespace dlog::console
