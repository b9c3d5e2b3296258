/// `dlog tier status`: shows how much of each tiered partition is local, remote and not uploaded.
#pragma once

namespace dlog::cli {

struct Invocation;

/// Exits with kFailed if a partition reports an error, or a named topic is not tiered.
[[nodiscard]] int tier_status(const Invocation& invocation);

}  // namespace dlog::cli
