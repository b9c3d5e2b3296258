/// Shares the compute pool among users.
#pragma once

#include "partition/decoding.h"

namespace dlog::access {
struct Caller;
}
namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Each job first waits for the caller's compute slot (`Gateway::compute_slots`), so a user with
/// many connections has one job in the pool for each core. Call the result on `core` only, and not
/// while holding a slot. `caller` must outlive it.
[[nodiscard]] partition::Offload offload_for(node::Core& core, const access::Caller& caller);

}  // namespace dlog::kafka
