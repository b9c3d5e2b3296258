/// Forwards requests to the controller.
#pragma once

#include <optional>

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

/// Handles a controller API request locally, or forwards it if another node is the controller.
[[nodiscard]] port::Task<Response> handle_on_controller(Request request);

/// Forwards the request to the controller; the caller keeps `request`. Returns nothing if no other
/// node is the controller.
[[nodiscard]] port::Task<std::optional<Response>> forward_to_controller(Request* request);

}  // namespace dlog::kafka
