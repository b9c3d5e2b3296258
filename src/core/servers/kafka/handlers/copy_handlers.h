/// The handlers of the APIs that copy definitions to backups and other clusters.
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_describe_catalog(Request request);
port::Task<Response> handle_alter_copies(Request request);

}  // namespace dlog::kafka
