/// Listening on all cores of a node.
#pragma once

#include <vector>

#include "guard/acceptor.h"
#include "node/core.h"
#include "node/listener.h"
#include "node/cross_core.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::guard {

/// Has the `door()` of each core's part `Gateway` listen. All cores listen on the port that the
/// first one gets, which `listener` has then.
template <class Gateway>
port::Task<port::NetResult<void>> listen_on_all_cores(node::Core* home, node::Listener* listener) {
    for (node::Core* const core : home->shared.cores) {
        const auto bound = co_await node::on(home, core, [listener](node::Core& there) {
            return there.part<Gateway>().door().listen(*listener);
        });
        if (!bound) co_return std::unexpected(bound.error());
        listener->listen.port = bound->port;
    }
    co_return {};
}

/// Has the doors take connections from all listeners that they have; see `Door::open`.
template <class Gateway>
port::Task<void> open_doors(node::Core* home, const std::vector<node::Listener>* listeners) {
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [listeners](node::Core& there) {
            there.part<Gateway>().door().open(*listeners);
        });
    }
}

}  // namespace dlog::guard
