/// `dlog witness` cosigns the checkpoints of other clusters' append-only logs.
#pragma once

namespace dlog::cli {

struct Invocation;

int witness(const Invocation& invocation);

}  // namespace dlog::cli
