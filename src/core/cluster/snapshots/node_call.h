/// Typed RPCs to other nodes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/time.h"
#include "node/core.h"
#include "port/task.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::snapshots {

/// The time that a response may take beyond the wait that its request allows. An RPC fails sooner
/// if the failure detector reports the node.
inline constexpr Duration kResponseTimeout = seconds(2);
/// The longest wait for appends, leases and markers before the leaders are looked up again.
inline constexpr Duration kAttemptTimeout = milliseconds(500);

[[nodiscard]] inline std::int32_t wait_ms_until(const node::Core& core, Instant deadline) {
    return static_cast<std::int32_t>(
        std::clamp(deadline - core.ports.clock.now(), Duration{}, kAttemptTimeout).ms());
}

[[nodiscard]] inline Instant deadline_after(const node::Core& core, std::int32_t wait_ms) {
    return core.ports.clock.now() + std::clamp(milliseconds(wait_ms), Duration{}, kAttemptTimeout);
}

/// Returns nullopt if the node is down or rejects the request.
template <class Reply, class Call>
port::Task<std::optional<Reply>> call_node(node::Core* home, NodeId node, replicas::CallKind kind,
                                           Call call, Instant deadline) {
    const auto body =
        co_await home->shared.cluster->at(home->id())
            .links()
            .call(node, kind, replicas::encode_body(std::move(call)), deadline + kResponseTimeout);
    if (!body) co_return std::nullopt;
    co_return replicas::decode_body<Reply>(body->view());
}

}  // namespace dlog::snapshots
