#include "replicas/peers/incoming_connections.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "consensus/raft/wire.h"
#include "port/close_after.h"
#include "replicas/peers/heartbeats.h"

namespace dlog::peers {

namespace {

/// Counts an incoming connection until it is admitted or rejected.
class PendingConnection {
  public:
    explicit PendingConnection(CoreState& core_state) : core_state_(&core_state) {
        ++core_state_->pending_connections;
    }
    PendingConnection(const PendingConnection&) = delete;
    PendingConnection& operator=(const PendingConnection&) = delete;
    ~PendingConnection() { got_slot(); }
    void got_slot() {
        if (core_state_ != nullptr) --std::exchange(core_state_, nullptr)->pending_connections;
    }

  private:
    CoreState* core_state_;
};

/// Registers a connection with its core, so that the core can close it.
class OpenConnection {
  public:
    OpenConnection(CoreState& core_state, port::Connection& connection)
        : core_state_(core_state), number_(core_state.next_incoming++) {
        core_state_.incoming.emplace(number_, &connection);
        if (core_state_.stopping.is_raised()) connection.close();
    }
    OpenConnection(const OpenConnection&) = delete;
    OpenConnection& operator=(const OpenConnection&) = delete;
    ~OpenConnection() { core_state_.incoming.erase(number_); }
    [[nodiscard]] std::uint64_t number() const { return number_; }

  private:
    CoreState& core_state_;
    std::uint64_t number_;
};

void reject(CoreState& core_state, NodeId node, const port::Connection& connection,
            std::string_view reason) {
    ++core_state.metrics.refused;
    core_state.complain("rejected an inter-node connection", node, connection.peer(), reason);
}

std::optional<std::string> greeting_fault(const CoreState& core_state,
                                          const raft::Greeting& greeting) {
    const Config& config = core_state.shared.config;
    if (!core_state.is_of_cluster(greeting.cluster_id))
        return "from cluster " + greeting.cluster_id;
    if (greeting.to != config.self) return "for node " + std::to_string(greeting.to.value);
    if (core_state.nodes.contains(greeting.from)) return std::nullopt;
    if (greeting.port == 0 || greeting.from == config.self)
        return "from a node outside this cluster";
    if (core_state.nodes.size() >= config.nodes_max) return "too many nodes";
    return std::nullopt;
}

port::Task<bool> answer_greeting(CoreState* core_state, port::Connection* connection, NodeId to,
                                 raft::Purpose purpose, CoreId core) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(raft::encode_greeting(core_state->greeting_to(to, purpose, core)));
    const auto written = co_await connection->write(std::move(parts));
    co_return written.has_value();
}

/// Reads the connection's greeting. Returns nullopt if the connection is rejected.
port::Task<std::optional<raft::Greeting>> hear_greeting(CoreState* core_state,
                                                        port::Connection* connection) {
    const OpenConnection open_connection(*core_state, *connection);
    const port::CloseAfter limit(core_state->ports.clock, *connection,
                                 core_state->shared.config.greeting_timeout);
    // The peer sends nothing more until it has the response to its greeting.
    FrameReader frames(*connection);
    const auto frame = co_await frames.next(kGreetingBounds);
    if (core_state->stopping.is_raised()) co_return std::nullopt;
    if (!frame) {
        reject(*core_state, NodeId(-1), *connection, frame_fault_name(frame.error()));
        // The peer sees this node's format in the head of any frame, and logs the cause too.
        if (frame.error() == FrameFault::kUnsupportedVersion)
            (void)co_await answer_greeting(core_state, connection, NodeId(-1), {}, CoreId(0));
        co_return std::nullopt;
    }
    const auto greeting = frame->head.kind == raft::FrameKind::kGreeting
                              ? raft::decode_greeting(frame->text.view())
                              : std::unexpected(consensus::Error::kMalformed);
    if (!greeting) {
        reject(*core_state, NodeId(-1), *connection, frame_fault_name(FrameFault::kMalformed));
        co_return std::nullopt;
    }
    const std::optional<std::string> fault = greeting_fault(*core_state, *greeting);
    if (!fault) {
        // A joining node advertises its address.
        if (!core_state->nodes.contains(greeting->from)) {
            co_await add_peer_on_all(core_state, greeting->from, {greeting->host, greeting->port});
        }
        co_return *greeting;
    }
    reject(*core_state, greeting->from, *connection, *fault);
    if (!core_state->is_of_cluster(greeting->cluster_id)) {
        core_state->handler->met_other_cluster(greeting->cluster_id);
    }
    // Respond with this node's identity, so that the peer can log the misconfiguration.
    if (!core_state->is_of_cluster(greeting->cluster_id) ||
        greeting->to != core_state->shared.config.self) {
        (void)co_await answer_greeting(core_state, connection, greeting->from, greeting->purpose,
                                       greeting->core);
    }
    co_return std::nullopt;
}

port::Task<void> close_holder(CoreState* home, CoreState* core_state, std::uint64_t number) {
    const port::Gate::Hold hold = home->gate.enter();
    port::Spawn* const there = &core_state->ports.spawn;
    co_await port::hop(home->ports.spawn, there->core());
    const auto at = core_state->incoming.find(number);
    if (at != core_state->incoming.end()) at->second->close();
    co_await port::hop(*there, home->id());
}

/// Admits an incoming connection, on core 0. Closes the previous connection with the same SlotId
/// and those of the node's older processes, and waits until their messages are handled, which
/// preserves message order across reconnects. Returns a reason if it rejects the connection, for
/// example one from an outdated process.
port::Task<std::optional<std::string_view>> take_slot(CoreState* home, SlotId id,
                                                      SlotHolder holder) {
    Shared& shared = home->shared;
    // The accepting core may have learned of the node before core 0.
    if (!shared.heartbeats->knows(id.node)) co_return "from a node outside this cluster";
    const auto is_in_the_way = [&](const auto& slot) {
        return slot.first == id ||
               (slot.first.node == id.node && slot.second.incarnation < holder.incarnation);
    };
    SlotHolder& latest = shared.processes[id.node];
    // Two directories that are created in one second begin with the same incarnation.
    const bool replaces = holder.has_new_directory && latest.incarnation == holder.incarnation;
    if (latest.incarnation < holder.incarnation || replaces) latest = holder;
    while (!home->stopping.is_raised()) {
        if (holder.incarnation < latest.incarnation || holder.started_at != latest.started_at)
            co_return "from an outdated process or data directory of the node";
        const std::uint64_t known = shared.heartbeats->incarnation_of(id.node);
        bool is_free = true;
        for (const auto& slot : shared.slots) {
            if (!is_in_the_way(slot)) continue;
            is_free = false;
            home->ports.spawn.spawn(
                close_holder(home, shared.core_states[slot.second.at.value], slot.second.number));
        }
        if (!is_free) {
            co_await shared.slots_changed.wait();
        } else if (holder.incarnation > known) {
            co_await shared.heartbeats->met(id.node, holder.incarnation);
        } else {
            shared.slots.emplace(id, holder);
            co_return std::nullopt;
        }
    }
    co_return "this node is stopping";
}

port::Task<std::optional<std::string_view>> claim(CoreState* core_state, SlotId id,
                                                  SlotHolder holder) {
    CoreState* const home = core_state->shared.core_states[kHeartbeatCore.value];
    port::Spawn* const there = &home->ports.spawn;
    co_await port::hop(core_state->ports.spawn, there->core());
    const auto refused = co_await take_slot(home, id, holder);
    co_await port::hop(*there, core_state->id());
    co_return refused;
}

/// Unregisters the connection `holder`, unless a newer connection has replaced it.
port::Task<void> release(CoreState* core_state, SlotId id, SlotHolder holder) {
    CoreState* const home = core_state->shared.core_states[kHeartbeatCore.value];
    port::Spawn* const there = &home->ports.spawn;
    co_await port::hop(core_state->ports.spawn, there->core());
    const auto at = home->shared.slots.find(id);
    if (at != home->shared.slots.end() && at->second.at == holder.at &&
        at->second.number == holder.number) {
        home->shared.slots.erase(at);
        home->shared.slots_changed.notify_all();
    }
    co_await port::hop(*there, core_state->id());
}

port::Task<void> receive_heartbeats(CoreState* core_state, port::Connection* connection,
                                    raft::Greeting greeting) {
    const NodeId from = greeting.from;
    FrameReader frames(*connection);
    while (!core_state->stopping.is_raised()) {
        const auto frame = co_await frames.next(kHeartbeatBounds);
        if (!frame) {
            core_state->note_end(from, frame.error());
            break;
        }
        const auto heartbeat = frame->head.kind == raft::FrameKind::kHeartbeat
                                   ? raft::decode_heartbeat(frame->text.view())
                                   : std::unexpected(consensus::Error::kMalformed);
        if (!heartbeat || heartbeat->incarnation != greeting.incarnation) {
            core_state->note_end(from, FrameFault::kMalformed);
            break;
        }
        NodeMetrics& metrics = core_state->metrics.nodes[from];
        metrics.bytes_received += frame->size_bytes();
        ++metrics.frames_received;
        co_await core_state->shared.heartbeats->received(from, *heartbeat);
    }
    connection->close();
}

/// Serves an admitted connection. Returns when a newer connection may replace it without reordering
/// messages.
port::Task<void> receive(CoreState* core_state, port::Connection* connection,
                         raft::Greeting greeting, CallServer* calls) {
    switch (greeting.purpose) {
        case raft::Purpose::kMessages:
            co_await receive_messages(core_state, connection, greeting.from);
            break;
        case raft::Purpose::kCalls:
            co_await calls->receive();
            break;
        case raft::Purpose::kHeartbeats:
            co_await receive_heartbeats(core_state, connection, std::move(greeting));
            break;
    }
}

/// Handles a connection after its greeting, on the core that will serve it.
port::Task<void> attend(CoreState* core_state, port::Connection* connection,
                        raft::Greeting greeting, PendingConnection* pending) {
    const OpenConnection open_connection(*core_state, *connection);
    const SlotId slot{.node = greeting.from, .purpose = greeting.purpose, .core = greeting.core};
    const SlotHolder holder{.at = core_state->id(),
                            .number = open_connection.number(),
                            .incarnation = greeting.incarnation,
                            .started_at = greeting.started_at,
                            .has_new_directory = greeting.cluster_id.empty()};
    if (const auto refused = co_await claim(core_state, slot, holder)) {
        if (!core_state->stopping.is_raised())
            reject(*core_state, greeting.from, *connection, *refused);
        co_return;
    }
    pending->got_slot();
    CallServer calls(*core_state, *connection, greeting.from);
    bool is_greeted = false;
    {
        const port::CloseAfter limit(core_state->ports.clock, *connection,
                                     core_state->shared.config.greeting_timeout);
        is_greeted = co_await answer_greeting(core_state, connection, greeting.from,
                                              greeting.purpose, greeting.core);
    }
    if (is_greeted) co_await receive(core_state, connection, std::move(greeting), &calls);
    co_await release(core_state, slot, holder);
    co_await calls.finish();
}

port::Task<void> serve(CoreState* core_state, port::ConnectionPtr connection) {
    const port::Gate::Hold hold = core_state->gate.enter();
    PendingConnection pending(*core_state);
    std::optional<raft::Greeting> greeting = co_await hear_greeting(core_state, connection.get());
    if (!greeting) co_return;
    // Heartbeats are read on the heartbeat core, so that other busy cores do not delay them.
    CoreState* const home = greeting->purpose == raft::Purpose::kHeartbeats
                                ? core_state->shared.core_states[kHeartbeatCore.value]
                                : core_state;
    if (home == core_state) {
        co_await attend(core_state, connection.get(), *std::move(greeting), &pending);
        co_return;
    }
    connection->leave();
    port::Spawn* const there = &home->ports.spawn;
    co_await port::hop(core_state->ports.spawn, there->core());
    if (!home->stopping.is_raised() && home->ports.net.adopt(*connection)) {
        co_await attend(home, connection.get(), *std::move(greeting), &pending);
    }
    connection.reset();
    co_await port::hop(*there, core_state->id());
}

}  // namespace

port::Task<void> accept_nodes(CoreState* core_state) {
    const port::Gate::Hold hold = core_state->gate.enter();
    while (!core_state->stopping.is_raised()) {
        auto accepted = co_await core_state->listener->accept();
        if (!accepted) {
            if (core_state->stopping.is_raised() || accepted.error() == port::NetError::kClosed)
                break;
            core_state->complain("failed to accept an inter-node connection", NodeId(-1), "",
                                 port::net_error_name(accepted.error()));
            // The likely cause is too many open files, so an immediate retry would not help.
            (void)co_await core_state->stopping.pause_for(core_state->ports.clock,
                                                          milliseconds(100));
            continue;
        }
        ++core_state->metrics.accepted;
        if (core_state->pending_connections >= core_state->shared.config.pending_connections_max) {
            reject(*core_state, NodeId(-1), **accepted, "too many pending handshakes");
            continue;
        }
        core_state->ports.spawn.spawn(serve(core_state, *std::move(accepted)));
    }
}

}  // namespace dlog::peers
