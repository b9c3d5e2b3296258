#include "replicas/peers/links.h"

#include <utility>

#include "replicas/peers/core_state.h"

namespace dlog::peers {

namespace {

/// Returns the route to `to`, or null if the message must be dropped. Counts messages to unknown
/// nodes.
Route* route_of_message(CoreState& core_state, NodeId to) {
    if (!core_state.is_open) return nullptr;
    Route* const route = core_state.route_to(to);
    if (route == nullptr) ++core_state.metrics.unroutable_messages;
    return route;
}

}  // namespace

void Links::send(NodeId to, const raft::GroupId& group, raft::Message message,
                 std::vector<Buffer> records) {
    Route* const route = route_of_message(core_state_, to);
    if (route == nullptr) return;
    route->outbox.add({.group = group, .message = std::move(message)}, std::move(records));
    core_state_.flush_soon();
}

void Links::send_deferred(NodeId to, const raft::GroupId& group, raft::Message message) {
    Route* const route = route_of_message(core_state_, to);
    if (route == nullptr) return;
    route->outbox.add_deferred({.group = group, .message = std::move(message)});
    core_state_.flush_later();
}

port::Task<std::expected<Buffer, CallError>> Links::call(NodeId to, std::uint16_t kind, Buffer body,
                                                         Instant deadline) {
    if (!core_state_.is_open) co_return std::unexpected(CallError::kStopping);
    const port::Gate::Hold hold = core_state_.gate.enter();
    Route* const route = core_state_.route_to(to);
    if (route == nullptr) co_return std::unexpected(CallError::kUnreachable);
    if (const auto error = route->calls.rejection(body)) co_return std::unexpected(*error);
    Calls::Pending pending(route->calls, route->calls.request(kind, body));
    core_state_.flush_soon();
    co_return co_await pending.wait(deadline);
}

const raft::Peers& Links::peers() const {
    return core_state_.peers;
}

Metrics Links::metrics() const {
    Metrics metrics = core_state_.metrics;
    for (const auto& [to, route] : core_state_.routes) {
        metrics.nodes[to].queued_bytes = route->outbox.size_bytes() + route->calls.size_bytes();
    }
    return metrics;
}

}  // namespace dlog::peers
