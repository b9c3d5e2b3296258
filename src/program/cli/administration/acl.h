/// `dlog acl`: adds, deletes, lists and tests ACLs.
#pragma once

namespace dlog::cli {

struct Invocation;

int acl_add(const Invocation& invocation);
int acl_delete(const Invocation& invocation);
int acl_list(const Invocation& invocation);
int acl_test(const Invocation& invocation);

}  // namespace dlog::cli
