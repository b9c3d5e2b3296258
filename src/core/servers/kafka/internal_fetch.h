/// The fetch quota for node components that read without a Fetch request. Defined in
/// `client_throttle.cc`.
#pragma once

#include <cstddef>
#include <string_view>

#include "access/principal.h"
#include "base/time.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Charges the bytes as for a Fetch by this client, and returns the throttle time. Call it on
/// `core`.
[[nodiscard]] Duration charge_inner_fetch(node::Core& core, const access::Caller& caller,
                                          std::string_view client_id, std::size_t bytes);

}  // namespace dlog::kafka
