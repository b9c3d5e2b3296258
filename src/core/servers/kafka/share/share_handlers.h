/// The handlers of share groups (KIP-932).
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_share_group_heartbeat(Request request);
port::Task<Response> handle_share_group_describe(Request request);
port::Task<Response> handle_share_fetch(Request request);
port::Task<Response> handle_share_acknowledge(Request request);
port::Task<Response> handle_describe_share_group_offsets(Request request);
port::Task<Response> handle_alter_share_group_offsets(Request request);
port::Task<Response> handle_delete_share_group_offsets(Request request);

}  // namespace dlog::kafka
