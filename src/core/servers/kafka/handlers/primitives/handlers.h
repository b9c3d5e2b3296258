/// The handlers of the coordination primitives (docs/guides/models/counters-ids-and-locks.md).
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_generate_ids(Request request);
port::Task<Response> handle_update_lease(Request request);

}  // namespace dlog::kafka
