/// The handlers of streams groups (KIP-1071).
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_streams_group_heartbeat(Request request);
port::Task<Response> handle_streams_group_describe(Request request);

}  // namespace dlog::kafka
