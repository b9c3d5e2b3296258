/// The handlers of the transaction APIs.
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_add_partitions_to_txn(Request request);
port::Task<Response> handle_add_offsets_to_txn(Request request);
port::Task<Response> handle_end_txn(Request request);
port::Task<Response> handle_write_txn_markers(Request request);
port::Task<Response> handle_describe_transactions(Request request);
port::Task<Response> handle_list_transactions(Request request);

}  // namespace dlog::kafka
