/// One topic. The routes that change it only check the change if they get `dry_run=true`.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/topics/NAME`, as `dlog topic describe --json` has it, and the paths below it.
[[nodiscard]] port::Task<http::Response> tell_topic(const Question* question);
/// `POST /v1/topics` takes {"name", "partitions", "replication_factor", "config": ["KEY=VALUE"]}.
[[nodiscard]] port::Task<http::Response> create_topic(const Question* question);
/// `PATCH /v1/topics/NAME` takes {"config": ["KEY=VALUE"], "delete_config": ["KEY"]}.
[[nodiscard]] port::Task<http::Response> alter_topic(const Question* question);
/// `DELETE /v1/topics/NAME`. With `id=`, only the topic with that id is deleted.
[[nodiscard]] port::Task<http::Response> delete_topic(const Question* question);

}  // namespace dlog::console
