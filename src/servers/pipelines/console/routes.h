/// The console's endpoints for functions and triggers.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/pipelines`, in the format of `dlog function list --json`.
[[nodiscard]] port::Task<http::Response> get_pipelines(const Request* request);
/// `GET /v1/pipelines/TOPIC`: the log of a function or trigger, oldest line first.
[[nodiscard]] port::Task<http::Response> get_pipeline_log(const Request* request);

}  // namespace dlog::console
