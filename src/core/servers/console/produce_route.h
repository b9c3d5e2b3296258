/// The console's endpoint for writing one record.
#pragma once

#include <string>

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `POST /v1/topics/NAME/records` takes {"key", "value", "headers", "partition"}, or {"source",
/// "partition"} to copy a record. A copy is read on the node, because the console shows records
/// only in part.
[[nodiscard]] port::Task<RouteResult<http::Response>> produce_record(const Request* request,
                                                                     std::string name);

}  // namespace dlog::console
