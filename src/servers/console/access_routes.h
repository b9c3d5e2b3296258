/// Who may what. The past is for those who may read the audit.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/sign-in`: who asks, and what the page can offer that user.
[[nodiscard]] port::Task<http::Response> tell_user(const Question* question);
/// `GET /v1/access`: users, roles and rules, for those who may describe the cluster.
[[nodiscard]] port::Task<http::Response> tell_access(const Question* question);
/// `GET /v1/access/test?user=&operation=&topic=`, as `dlog acl test` decides.
[[nodiscard]] port::Task<http::Response> test_access(const Question* question);

}  // namespace dlog::console
