/// The console's endpoint for the status of a view.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/views/NAME`, in the format of `dlog view describe --json`.
[[nodiscard]] port::Task<http::Response> get_view(const Request* request);

/// `GET /v1/node-actors`: the member `node` of `dlog actor list --all --json`.
[[nodiscard]] port::Task<http::Response> get_node_actors(const Request* request);

}  // namespace dlog::console
