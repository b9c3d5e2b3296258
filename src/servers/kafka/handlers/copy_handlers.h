/// The handlers of the APIs that copy definitions, secrets and Merkle leaves to backups and other
/// clusters.
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_describe_catalog(Request request);
port::Task<Response> handle_alter_copies(Request request);
port::Task<Response> handle_export_secrets(Request request);
port::Task<Response> handle_import_secrets(Request request);
port::Task<Response> handle_copy_keyring(Request request);
port::Task<Response> handle_append_leaves(Request request);

}  // namespace dlog::kafka
