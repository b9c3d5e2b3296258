/// `dlog quota`: lists, sets and deletes client quotas.
#pragma once

namespace dlog::cli {

struct Invocation;

int quota_list(const Invocation& invocation);
int quota_set(const Invocation& invocation);
int quota_delete(const Invocation& invocation);

}  // namespace dlog::cli
