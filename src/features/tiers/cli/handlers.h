/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

// `dlog tier status`: shows how much of each tiered partition is local, remote and not uploaded.
/// Exits with kFailed if a partition reports an error, or a named topic is not tiered.
[[nodiscard]] int tier_status(const Invocation& invocation);

/// The commands `dlog tier …`. Each returns the exit code.
int tier_verify(const Invocation& invocation);
int tier_recover(const Invocation& invocation);

}  // namespace dlog::cli
