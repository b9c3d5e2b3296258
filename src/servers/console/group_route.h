/// One consumer group.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/groups/ID`, as `dlog group describe --json` has it. Its past has no members.
[[nodiscard]] port::Task<http::Response> tell_group(const Question* question);

}  // namespace dlog::console
