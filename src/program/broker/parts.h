/// The list of the components (parts) that make up a node.
#pragma once

namespace dlog::guard {
struct NodeGuard;
}
namespace dlog::node {
struct Core;
}
namespace dlog::port {
class Net;
}
namespace dlog::supervisor {
class Service;
}

namespace dlog::broker {

/// Adds the parts that a core has from startup. `encrypting` is null if no listener uses TLS.
void add_parts(node::Core& core, guard::NodeGuard& guard, port::Net* encrypting);
/// Adds the parts that serve SQL. Called once the node serves clients, and the core has
/// joined the PostgreSQL server.
void add_sql_parts(node::Core& core, supervisor::Service& service);

}  // namespace dlog::broker
