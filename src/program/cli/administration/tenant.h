/// `dlog tenant`.
#pragma once

namespace dlog::cli {

struct Invocation;

int tenant_create(const Invocation& invocation);
int tenant_list(const Invocation& invocation);
int tenant_describe(const Invocation& invocation);
int tenant_alter(const Invocation& invocation);
int tenant_delete(const Invocation& invocation);

}  // namespace dlog::cli
