/// The parts of which a node is made: one list, with a line for each.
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
namespace dlog::postgres {
class Server;
}
namespace dlog::supervisor {
class Service;
}

namespace dlog::broker {

/// Adds what a core has from the beginning. `encrypting` is null where no listener encrypts.
void add_parts(node::Core& core, guard::NodeGuard& guard, port::Net* encrypting);
/// Adds what answers SQL, once the node serves clients.
void add_sql_parts(node::Core& core, supervisor::Service& service, postgres::Server& server);

}  // namespace dlog::broker
