/// Shared state for connection limits, quotas, request memory and auditing.
#pragma once

#include <memory>

#include "access/certificate_names.h"
#include "guard/audit.h"
#include "guard/connection_limits.h"
#include "guard/memory_budget.h"
#include "guard/quota_meters.h"
#include "node/core.h"
#include "node/listener.h"
#include "node/part.h"

namespace dlog::guard {

/// Shared by all cores of a node.
struct NodeGuard {
    ConnectionCounts connections;
    /// Set when the node starts.
    std::unique_ptr<QuotaMeters> meters;
    /// Maps client certificates to principal names.
    access::CertificateNames names;
};

/// Shared by the gateways of one core.
struct CoreGuard final : node::Part {
    /// `encrypting` is null if no listener uses TLS.
    CoreGuard(node::Core& guarded, NodeGuard& shared, port::Net* encrypting)
        : core(guarded),
          node(shared),
          encrypting_net(encrypting),
          budget(guarded.config.request_memory_bytes_max),
          audit(guarded) {}

    void close() override { budget.close(); }
    /// Returns the network layer for the listener's connections: TLS or plaintext.
    [[nodiscard]] port::Net& net_of(const node::Listener& listener) const {
        return is_encrypted(listener.protocol) ? *encrypting_net : core.ports.net;
    }

    node::Core& core;
    NodeGuard& node;
    port::Net* const encrypting_net;
    /// Bounds the memory of large requests.
    MemoryBudget budget;
    Audit audit;
};

}  // namespace dlog::guard
