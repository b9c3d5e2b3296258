/// The newest records of a topic, and those that follow.
#pragma once

#include <string>

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/topics/NAME/live?find=TEXT&limit=300`: at most one event a second, {"begins",
/// "records", "passed_over", "unsearched", "silent_partitions"} (docs/console.md). With `at`, the
/// stream ends when it has the newest records of that time. If it fails, its last event is
/// {"error"}.
[[nodiscard]] port::Task<http::Response> follow_topic(const Question* question, std::string name);

}  // namespace dlog::console
