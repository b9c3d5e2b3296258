/// Listening on all cores of a node.
#pragma once

#include <vector>

#include "guard/acceptor.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::guard {

/// Binds the listener in the `acceptor()` of each core's `Gateway`. All cores use the port that the
/// first core gets, which is stored in `listener`.
template <class Gateway>
port::Task<port::NetResult<void>> listen_on_all_cores(node::Core* home, node::Listener* listener) {
    for (node::Core* const core : home->shared.cores) {
        const auto bound = co_await node::on(home, core, [listener](node::Core& there) {
            return there.part<Gateway>().acceptor().listen(*listener);
        });
        if (!bound) co_return std::unexpected(bound.error());
        listener->listen.port = bound->port;
    }
    co_return {};
}

/// Starts accepting connections on all cores; see `Acceptor::open`.
template <class Gateway>
port::Task<void> open_acceptors(node::Core* home, const std::vector<node::Listener>* listeners) {
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [listeners](node::Core& there) {
            there.part<Gateway>().acceptor().open(*listeners);
        });
    }
}

}  // namespace dlog::guard
