/// `dlog role`: manages roles, which let users and groups share ACLs.
#pragma once

namespace dlog::cli {

struct Invocation;

int role_create(const Invocation& invocation);
int role_delete(const Invocation& invocation);
int role_list(const Invocation& invocation);
int role_grant(const Invocation& invocation);
int role_revoke(const Invocation& invocation);

}  // namespace dlog::cli
