#include "replicas/peers/mesh.h"

#include <utility>

#include "base/assert.h"
#include "replicas/peers/core_state.h"
#include "replicas/peers/heartbeats.h"
#include "replicas/peers/incoming_connections.h"

namespace dlog::peers {

struct Mesh::Impl {
    Shared shared;
    std::vector<std::unique_ptr<CoreState>> core_states;
    std::unique_ptr<Heartbeats> heartbeats;
    port::Endpoint endpoint;
    bool is_started = false;

    [[nodiscard]] CoreState& home() { return *core_states[kHeartbeatCore.value]; }
};

namespace {

port::Task<port::NetResult<port::Endpoint>> listen(CoreState* home, CoreState* core_state,
                                                   port::Endpoint endpoint) {
    co_await port::hop(home->ports.spawn, core_state->id());
    auto listening = co_await core_state->ports.net.listen(std::move(endpoint));
    port::NetResult<port::Endpoint> bound;
    if (listening) {
        core_state->listener = *std::move(listening);
        bound = core_state->listener->endpoint();
    } else {
        bound = std::unexpected(listening.error());
    }
    co_await port::hop(core_state->ports.spawn, home->id());
    co_return bound;
}

port::Task<void> open(CoreState* home, CoreState* core_state, Handler* handler) {
    co_await port::hop(home->ports.spawn, core_state->id());
    core_state->handler = handler;
    core_state->is_open = true;
    co_await port::hop(core_state->ports.spawn, home->id());
}

port::Task<void> begin_accepting(CoreState* home, CoreState* core_state) {
    co_await port::hop(home->ports.spawn, core_state->id());
    core_state->ports.spawn.spawn(accept_nodes(core_state));
    co_await port::hop(core_state->ports.spawn, home->id());
}

port::Task<void> close(CoreState* home, CoreState* core_state) {
    co_await port::hop(home->ports.spawn, core_state->id());
    core_state->close();
    co_await port::hop(core_state->ports.spawn, home->id());
}

port::Task<void> await_quiet(CoreState* home, CoreState* core_state) {
    co_await port::hop(home->ports.spawn, core_state->id());
    while (core_state->gate.held() > 0) co_await core_state->gate.left().wait();
    core_state->listener.reset();
    co_await port::hop(core_state->ports.spawn, home->id());
}

port::Task<Metrics> metrics_of(CoreState* home, CoreState* core_state) {
    co_await port::hop(home->ports.spawn, core_state->id());
    Metrics metrics = core_state->links.metrics();
    co_await port::hop(core_state->ports.spawn, home->id());
    co_return metrics;
}

}  // namespace

Mesh::Mesh(std::span<const port::Ports> cores, Config config, const Owners& owners)
    : impl_(std::make_unique<Impl>()) {
    DLOG_ASSERT(!cores.empty() && config.incarnation != 0, cores.size(), config.incarnation);
    if (const auto own = config.nodes.extract(config.self)) impl_->shared.address = own.mapped();
    impl_->shared.config = std::move(config);
    impl_->shared.owners = &owners;
    impl_->shared.started_at = cores.front().clock.wall_now();
    for (const port::Ports& ports : cores) {
        impl_->core_states.push_back(std::make_unique<CoreState>(ports, impl_->shared));
        impl_->shared.core_states.push_back(impl_->core_states.back().get());
    }
    impl_->heartbeats = std::make_unique<Heartbeats>(impl_->home());
    impl_->shared.heartbeats = impl_->heartbeats.get();
    impl_->endpoint = impl_->shared.config.listen;
}

Mesh::~Mesh() = default;

port::Task<std::expected<void, std::string>> Mesh::start(std::vector<Handler*> handlers) {
    Impl& self = *impl_;
    DLOG_ASSERT(!self.is_started && handlers.size() == self.core_states.size(), handlers.size());
    self.is_started = true;
    for (const auto& core_state : self.core_states) {
        const auto bound = co_await listen(&self.home(), core_state.get(), self.endpoint);
        if (!bound) {
            co_return std::unexpected("Cannot listen on " + self.endpoint.text() +
                                      " for inter-node connections: " +
                                      std::string(port::net_error_name(bound.error())) + ".");
        }
        self.endpoint.port = bound->port;  // All cores listen on the port that the first one got.
    }
    for (std::size_t core = 0; core < self.core_states.size(); ++core) {
        DLOG_ASSERT(handlers[core] != nullptr, core);
        co_await open(&self.home(), self.core_states[core].get(), handlers[core]);
    }
    // Accept only after all cores are open, because one core may receive messages for another.
    for (const auto& core_state : self.core_states)
        co_await begin_accepting(&self.home(), core_state.get());
    self.home().ports.spawn.spawn(self.heartbeats->run());
    co_return {};
}

port::Task<void> Mesh::stop() {
    Impl& self = *impl_;
    if (!self.is_started) co_return;
    self.is_started = false;
    // Close all cores before waiting for any, because work on one core may wait for another.
    self.heartbeats->close();
    for (const auto& core_state : self.core_states) co_await close(&self.home(), core_state.get());
    self.shared.slots_changed.notify_all();
    for (const auto& core_state : self.core_states)
        co_await await_quiet(&self.home(), core_state.get());
}

port::Task<void> Mesh::join(std::string cluster_id) {
    for (const auto& core_state : impl_->core_states) {
        co_await port::hop(impl_->home().ports.spawn, core_state->id());
        core_state->cluster_id = cluster_id;
        co_await port::hop(core_state->ports.spawn, impl_->home().id());
    }
}

port::Task<void> Mesh::meet(NodeId node, port::Endpoint endpoint) {
    co_await add_peer_on_all(&impl_->home(), node, std::move(endpoint));
}

void Mesh::set_close(std::span<const NodeId> nodes) {
    impl_->heartbeats->set_close(nodes);
}

void Mesh::set_phase(raft::NodePhase phase) {
    impl_->heartbeats->set_phase(phase);
}

std::uint64_t Mesh::known_incarnation() const {
    return impl_->shared.known_incarnation;
}

void Mesh::set_silent(bool is_silent) {
    impl_->heartbeats->set_silent(is_silent);
}

const std::map<NodeId, port::Endpoint>& Mesh::others() const {
    return impl_->home().nodes;
}

Links& Mesh::at(CoreId core) {
    return impl_->core_states.at(core.value)->links;
}

port::Endpoint Mesh::endpoint() const {
    return impl_->endpoint;
}

port::Task<Metrics> Mesh::metrics() {
    Impl& self = *impl_;
    Metrics sum;
    for (const auto& core_state : self.core_states) {
        const Metrics metrics = co_await metrics_of(&self.home(), core_state.get());
        sum.add(metrics);
    }
    self.heartbeats->measure(sum);
    co_return sum;
}

}  // namespace dlog::peers
