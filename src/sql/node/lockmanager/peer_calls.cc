#include "lockmanager/peer_calls.h"

#include <utility>

#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/peers/links.h"

namespace dlog::lockmanager {

port::Task<std::expected<Buffer, peers::CallError>> call_node(node::Core* core, NodeId node,
                                                              Buffer body) {
    if (core->stopping.is_raised()) co_return std::unexpected(peers::CallError::kStopping);
    const port::Gate::Hold hold = core->work.enter();
    peers::Links& links = core->shared.cluster->at(core->id()).links();
    co_return co_await links.call(node, replicas::kLocksCall, std::move(body),
                                  core->ports.clock.now() + kCallMax);
}

}  // namespace dlog::lockmanager
