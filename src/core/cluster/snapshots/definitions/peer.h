/// Typed RPCs to other nodes, and the failure detector's view of them.
#pragma once

#include <optional>
#include <utility>

#include "node/core.h"
#include "port/task.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::definitions {

[[nodiscard]] inline bool is_up(const node::Core& core, NodeId node) {
    if (node == core.config.node_id) return true;
    return core.shared.cluster != nullptr &&
           core.shared.cluster->at(core.id()).links().peers().of(node).is_supported;
}

/// Returns nullopt if the node is down or rejects the request.
template <class Reply, class Call>
port::Task<std::optional<Reply>> call_peer(node::Core* home, NodeId node, replicas::CallKind kind,
                                           Call call) {
    constexpr Duration kTimeout = seconds(1);
    if (home->stopping.is_raised()) co_return std::nullopt;
    const port::Gate::Hold hold = home->work.enter();
    const auto body = co_await home->shared.cluster->at(home->id())
                          .links()
                          .call(node, kind, replicas::encode_body(std::move(call)),
                                home->ports.clock.now() + kTimeout);
    if (!body) co_return std::nullopt;
    co_return replicas::decode_body<Reply>(body->view());
}

}  // namespace dlog::definitions
