/// The commands `dlog tier …`. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

int tier_verify(const Invocation& invocation);
int tier_recover(const Invocation& invocation);

}  // namespace dlog::cli
