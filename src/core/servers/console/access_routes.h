/// The console's access control endpoints. Viewing history requires read access to the audit log.
#pragma once

#include "console/context.h"
#include "http/response.h"
#include "port/task.h"

namespace dlog::console {

/// `GET /v1/sign-in`: the current user, and the features that the console can offer that user.
[[nodiscard]] port::Task<http::Response> get_user(const Request* request);
/// `GET /v1/access`: users, roles and ACLs. Requires the Describe privilege on the cluster.
[[nodiscard]] port::Task<http::Response> get_access(const Request* request);
/// `GET /v1/access/test?user=&operation=&topic=`: the same check as `dlog acl test`.
[[nodiscard]] port::Task<http::Response> test_access(const Request* request);
/// `GET /v1/tenants`: the usage and limits of the tenants that the user may see.
[[nodiscard]] port::Task<http::Response> get_tenants(const Request* request);
/// `GET /v1/compliance`: the controls of `dlog compliance report`, with their clauses and findings.
[[nodiscard]] port::Task<http::Response> get_compliance(const Request* request);

}  // namespace dlog::console
