/// Relays a Kafka connection of the data directory's owner to any node of the cluster.
#pragma once

#include "guard/acceptor.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::kafka {

/// The client first sends a node id as a big-endian int32, or -1 for this node. Returns when either
/// side closes, or the core stops.
port::Task<void> relay_to_node(node::Core* core, guard::AcceptedClient client);

}  // namespace dlog::kafka
