/// The console's endpoint for paging through a topic's records.
#pragma once

#include <string>

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/topics/NAME/records`: one page of committed records, which starts at `from=POSITION`
/// or `after=CURSOR`, or ends at `before=CURSOR`.
[[nodiscard]] port::Task<RouteResult<http::Response>> browse_topic(const Request* request,
                                                                   std::string name);

}  // namespace dlog::console
