/// The console's endpoint for changing users, roles and ACLs.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `PATCH /v1/access` takes an `AccessEdit`. An edit that locks out the caller needs `force=true`.
[[nodiscard]] port::Task<http::Response> edit_access(const Request* request);

}  // namespace dlog::console
