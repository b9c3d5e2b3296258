#include "replicas/peers/core_state.h"

#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "port/clock.h"
#include "replicas/peers/heartbeats.h"

namespace dlog::peers {

namespace {

constexpr Duration kBetweenComplaints = seconds(10);
constexpr Duration kPatience = milliseconds(5);

}  // namespace

Route::Route(CoreState& core_state, NodeId to)
    : outbox({.queue_bytes = core_state.shared.config.queue_bytes_max,
              .frame_bytes = core_state.shared.config.frame_bytes},
             *this, core_state.metrics.nodes[to]),
      calls({.calls = core_state.shared.config.calls_max,
             .queue_bytes = core_state.shared.config.queue_bytes_max,
             .write_bytes = core_state.shared.config.frame_bytes},
            core_state.ports.clock, core_state.metrics.nodes[to]),
      core_state_(core_state),
      to_(to),
      messages_link_(core_state, to, raft::Purpose::kMessages, outbox,
                     core_state.shared.config.backoff_max),
      calls_link_(core_state, to, raft::Purpose::kCalls, calls,
                  core_state.shared.config.backoff_max) {}

void Route::flush() {
    outbox.report();
    if (!outbox.is_empty()) messages_link_.wake();
    if (!calls.is_empty()) calls_link_.wake();
}

void Route::hear() {
    messages_link_.hear();
    calls_link_.hear();
}

void Route::reset(std::uint64_t incarnation) {
    messages_link_.reset(incarnation);
    calls_link_.reset(incarnation);
}

void Route::close() {
    messages_link_.close();
    calls_link_.close();
}

void Route::link_reset() {
    if (!core_state_.stopping.is_raised()) core_state_.handler->link_reset(to_);
}

CoreState::CoreState(const port::Ports& core_ports, Shared& node)
    : ports(core_ports), shared(node), cluster_id(node.config.cluster_id) {
    for (const auto& [to, endpoint] : shared.config.nodes) meet(to, endpoint);
}

void CoreState::meet(NodeId node, const port::Endpoint& endpoint) {
    nodes.insert_or_assign(node, endpoint);
    if (!routes.contains(node)) routes.emplace(node, std::make_unique<Route>(*this, node));
}

raft::Greeting CoreState::greeting_to(NodeId node, raft::Purpose purpose, CoreId core) const {
    return {.cluster_id = cluster_id,
            .from = shared.config.self,
            .to = node,
            .incarnation = shared.config.incarnation,
            .purpose = purpose,
            .core = core,
            .host = shared.address.host,
            .port = shared.address.port,
            .started_at = shared.started_at};
}

Route* CoreState::route_to(NodeId node) {
    const auto at = routes.find(node);
    return at == routes.end() ? nullptr : at->second.get();
}

void CoreState::flush_soon() {
    if (std::exchange(is_flush_due_, true)) return;
    ports.spawn.spawn(flush(this));
}

port::Task<void> CoreState::flush(CoreState* self) {
    const port::Gate::Hold hold = self->gate.enter();
    co_await port::yield(self->ports.spawn);
    self->is_flush_due_ = false;
    if (self->stopping.is_raised()) co_return;
    for (const auto& [to, route] : self->routes) route->flush();
}

void CoreState::flush_later() {
    if (std::exchange(is_late_flush_due_, true)) return;
    ports.spawn.spawn(flush_deferred(this));
}

port::Task<void> CoreState::flush_deferred(CoreState* self) {
    const port::Gate::Hold hold = self->gate.enter();
    if (!co_await self->stopping.pause_for(self->ports.clock, kPatience)) co_return;
    self->is_late_flush_due_ = false;
    for (const auto& [to, route] : self->routes) {
        route->outbox.hurry();
        route->flush();
    }
}

void CoreState::learn(NodeId node, const raft::PeerState& state, bool is_change) {
    const raft::PeerState before = peers.of(node);
    peers.set(node, state);
    if (!is_change || stopping.is_raised()) return;
    Route& route = *routes.at(node);
    // A new process is not down, although its first heartbeat may not have arrived.
    const bool is_alive = state.is_supported || state.incarnation != before.incarnation;
    const bool has_failed = before.is_supported && !is_alive;
    if (is_alive || has_failed) route.calls.set_down(has_failed);
    handler->peer_changed(node);
    // TCP may take minutes to detect a dead or unreachable peer, so close the connections now.
    if (before.is_supported && !state.is_supported) route.reset(UINT64_MAX);
    if (state.incarnation != before.incarnation) route.reset(state.incarnation);
    if (state.is_supported) route.hear();
    // Fail the RPCs that wait for a connection too.
    if (has_failed) route.calls.drop();
}

void CoreState::complain(std::string_view what, NodeId node, std::string_view address,
                         std::string_view reason) {
    ++complaints_;
    const Instant now = ports.clock.now();
    if (now < next_complaint_) return;
    next_complaint_ = now + kBetweenComplaints;
    ports.log.warn(what, {{"node", node},
                          {"address", address},
                          {"reason", reason},
                          {"times", std::exchange(complaints_, 0)}});
}

void CoreState::note_end(NodeId from, FrameFault fault) {
    if (fault == FrameFault::kFinished || fault == FrameFault::kBroken) return;
    ++metrics.nodes[from].bad_frames;
    complain("closed an inter-node connection", from, "", frame_fault_name(fault));
}

void CoreState::close() {
    is_open = false;
    stopping.raise();
    if (listener != nullptr) listener->close();
    for (const auto& [to, route] : routes) route->close();
    for (const auto& [number, connection] : incoming) connection->close();
}

port::Task<void> add_peer_on_all(CoreState* core_state, NodeId node, port::Endpoint endpoint) {
    const port::Gate::Hold hold = core_state->gate.enter();
    DLOG_ASSERT(node != core_state->shared.config.self, node);
    port::Spawn* at = &core_state->ports.spawn;
    for (CoreState* const each : core_state->shared.core_states) {
        co_await port::hop(*at, each->id());
        at = &each->ports.spawn;
        each->meet(node, endpoint);
    }
    CoreState* const home = core_state->shared.core_states[kHeartbeatCore.value];
    co_await port::hop(*at, home->id());
    home->shared.heartbeats->meet(node);
    co_await port::hop(home->ports.spawn, core_state->id());
}

}  // namespace dlog::peers
