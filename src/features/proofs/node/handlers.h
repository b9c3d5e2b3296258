/// The handlers of the Kafka APIs for proofs, signing keys and encryption keys. Like all handlers,
/// they are in the namespace of the Kafka server.
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_prove_record(Request request);
port::Task<Response> handle_prove_leaves(Request request);
port::Task<Response> handle_rotate_log_key(Request request);
port::Task<Response> handle_forget_keys(Request request);
port::Task<Response> handle_export_secrets(Request request);
port::Task<Response> handle_import_secrets(Request request);
port::Task<Response> handle_copy_keyring(Request request);
port::Task<Response> handle_append_leaves(Request request);

}  // namespace dlog::kafka
