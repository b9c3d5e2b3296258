/// The console's endpoint for a single consumer group.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/groups/ID`, in the format of `dlog group describe --json`. Historical responses omit
/// the members.
[[nodiscard]] port::Task<http::Response> get_group(const Request* question);

}  // namespace dlog::console
