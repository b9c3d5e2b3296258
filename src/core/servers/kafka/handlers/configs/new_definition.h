/// The checks of DDL for a definition that CreateTopics has in its settings.
#pragma once

#include "kafka/request.h"
#include "metadata/controller.h"
#include "port/task.h"

namespace dlog::kafka {

/// Starts the SQL engine only if the definition has an expression, an index, or a type that the
/// node does not know. Accepts invalid settings, which the controller reports.
[[nodiscard]] port::Task<metadata::Rejection> check_new_definition(const Request* request,
                                                                   const metadata::NewTopic* topic);

}  // namespace dlog::kafka
