/// Shares the compute pool (the thread pool for CPU-heavy work) fairly among users.
#pragma once

#include "partition/decode_offload.h"

namespace dlog::access {
struct Caller;
}
namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Returns a function that runs jobs in the compute pool. Each job first waits for one of
/// `Gateway::compute_slots`, so a user has at most one job per core, however many connections it
/// opens. Call the function only on `core`, and not while holding a slot. `caller` must outlive it.
[[nodiscard]] partition::Offload offload_for(node::Core& core, const access::Caller& caller);

}  // namespace dlog::kafka
