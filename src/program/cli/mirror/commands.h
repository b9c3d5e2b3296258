/// `dlog mirror` and the commands that begin with it.
#pragma once

namespace dlog::cli {

struct Invocation;

int mirror_follow(const Invocation& invocation);
int mirror_status(const Invocation& invocation);
int mirror_takeover(const Invocation& invocation);
int mirror_return(const Invocation& invocation);

}  // namespace dlog::cli
