/// The node addresses that are advertised to clients.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "metadata/state.h"

namespace dlog::kafka {

struct Request;

struct NodeAddress {
    std::string host;
    std::int32_t port = 0;
};

/// Returns the advertised address of `node` for the listener on which `request` arrived.
[[nodiscard]] NodeAddress address_for(const Request& request, NodeId id,
                                      const metadata::NodeState& node);

}  // namespace dlog::kafka
