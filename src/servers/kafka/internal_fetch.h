/// The quota for fetching, for parts of the node that read without a Fetch. `client_throttle.cc`
/// defines it.
#pragma once

#include <cstddef>
#include <string_view>

#include "access/principal.h"
#include "base/time.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Books the bytes like those of a Fetch of this client. Returns how long the client has to wait
/// until it is within its quota. The call is made on `core`.
[[nodiscard]] Duration charge_inner_fetch(node::Core& core, const access::Caller& caller,
                                          std::string_view client_id, std::size_t bytes);

}  // namespace dlog::kafka
