/// Serves Kafka's protocol on one core.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "control/messages/node_calls.h"
#include "guard/core_guard.h"
#include "guard/acceptor.h"
#include "guard/open_connections.h"
#include "kafka/connection.h"
#include "kafka/fetch_session.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::kafka {

/// Belongs to its core. Has the connections that are served there, and what they have in common.
class Gateway final : public node::Part {
  public:
    explicit Gateway(node::Core& core);

    void close() override;
    void release() override { door_.reset(); }
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    [[nodiscard]] node::Core& core() { return guard_.core; }
    [[nodiscard]] guard::CoreGuard& guard() { return guard_; }
    [[nodiscard]] FetchSessionCache& sessions() { return sessions_; }
    /// A batch takes one slot while the compute pool works on it, which bounds the codecs' memory.
    /// A user has one slot at a time.
    [[nodiscard]] guard::MemoryBudget& compute_slots() { return compute_slots_; }
    /// There until the core has stopped.
    [[nodiscard]] guard::Door& door() { return *door_; }

    /// Serves a connection that a door let in.
    void receive(guard::AcceptedClient accepted_client);
    /// Where connections go on that begin to speak SQL.
    void set_sql_door(std::function<void(guard::AcceptedClient)> door) {
        sql_door_ = std::move(door);
    }
    [[nodiscard]] bool has_sql() const { return sql_door_ != nullptr; }
    /// Comes before the first connection. `tracer` is this core's, and outlives all connections.
    void trace_by(Tracer& tracer) { tracer_ = &tracer; }
    /// Null if the node does not observe itself.
    [[nodiscard]] Tracer* tracer() const { return tracer_; }

  private:
    /// Answers a client's request that another node passes on to the controller. The views of
    /// `call` live until then.
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(control::ClientCall call);
    static port::Task<std::optional<Buffer>> answer_client_call(node::Core* core, Buffer question);
    /// As long as the connection stays on this core; then hands it to the next one.
    static port::Task<void> serve(Gateway* self, Arrival arrival);
    /// Has a client sign in, and serves it then.
    static port::Task<void> meet(Gateway* self, Arrival arrival);
    [[nodiscard]] static port::Task<void> hand_on(Gateway* self, CoreId next, Arrival departure);

    guard::CoreGuard& guard_;
    std::optional<guard::Door> door_;
    FetchSessionCache sessions_;
    guard::MemoryBudget compute_slots_{4};
    guard::OpenConnections<ClientConnection> connections_;
    std::function<void(guard::AcceptedClient)> sql_door_;
    Tracer* tracer_ = nullptr;
};

}  // namespace dlog::kafka
