/// The console's endpoints for actors. The page reads an actor type through SQL, and through the
/// endpoints of topics and groups.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/node-actors`: the member `node` of `dlog actor list --all --json`.
[[nodiscard]] port::Task<http::Response> get_node_actors(const Request* request);
/// `POST /v1/actors/TYPE/replay`, in the format of `dlog actor replay --json`.
[[nodiscard]] port::Task<http::Response> post_to_actor_type(const Request* request);

}  // namespace dlog::console
