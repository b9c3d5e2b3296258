/// The console's topic endpoints. With `dry_run=true`, a change is only validated.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/topics/NAME`, in the format of `dlog topic describe --json`, and its subpaths.
[[nodiscard]] port::Task<http::Response> get_topic(const Request* request);
/// `GET /v1/dropped-topics`, in the format of `dlog topic list --dropped --json`.
[[nodiscard]] port::Task<http::Response> get_dropped_topics(const Request* request);
/// `POST /v1/topics` takes {"name", "partitions", "replication_factor", "config": ["KEY=VALUE"]}.
[[nodiscard]] port::Task<http::Response> create_topic(const Request* request);
/// `POST /v1/topics/NAME/records`.
[[nodiscard]] port::Task<http::Response> post_to_topic(const Request* request);
/// `PATCH /v1/topics/NAME` takes {"config": ["KEY=VALUE"], "delete_config": ["KEY"]}.
[[nodiscard]] port::Task<http::Response> alter_topic(const Request* request);
/// `DELETE /v1/topics/NAME`. With `id=`, the topic is deleted only if its ID matches.
[[nodiscard]] port::Task<http::Response> delete_topic(const Request* request);

}  // namespace dlog::console
