/// The list of the components (parts) that make up a node.
#pragma once

#include "broker/broker.h"

namespace dlog::guard {
struct NodeGuard;
}

namespace dlog::broker {

/// Adds the parts that a core has from startup. `encrypting` is null if no listener uses TLS.
void add_parts(node::Core& core, guard::NodeGuard& guard, port::Net* encrypting, AddParts add_more);

}  // namespace dlog::broker
