/// `dlog mirror` and its subcommands.
#pragma once

namespace dlog::cli {

struct Invocation;

int mirror_follow(const Invocation& invocation);
int mirror_status(const Invocation& invocation);
int mirror_failover(const Invocation& invocation);
int mirror_failback(const Invocation& invocation);

}  // namespace dlog::cli
