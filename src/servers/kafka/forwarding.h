/// Requests that the controller answers, whichever node was asked.
#pragma once

#include <optional>

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

/// Answers a request whose API is the controller's, on this node or by the one that is the
/// controller.
[[nodiscard]] port::Task<Response> answer_by_controller(Request request);

/// Asks the controller, and leaves `request` to the caller. Returns nothing if no other node is the
/// controller.
[[nodiscard]] port::Task<std::optional<Response>> ask_other_controller(Request* request);

}  // namespace dlog::kafka
