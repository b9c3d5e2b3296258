/// Handles connections that other nodes opened: identifies the node, then reads its frames.
#pragma once

#include "port/net.h"
#include "port/task.h"
#include "replicas/peers/core_state.h"

namespace dlog::peers {

/// Accepts connections on `core_state` until its listener closes.
[[nodiscard]] port::Task<void> accept_nodes(CoreState* core_state);

/// Reads Raft messages and dispatches each to the core that owns its group. Returns once the
/// connection has ended and all messages are handled. The handshake must be complete.
[[nodiscard]] port::Task<void> receive_messages(CoreState* core_state, port::Connection* connection,
                                                NodeId from);
/// Serves RPCs on one connection.
class CallServer {
  public:
    CallServer(CoreState& core_state, port::Connection& connection, NodeId from);
    CallServer(const CallServer&) = delete;
    CallServer& operator=(const CallServer&) = delete;

    /// Runs until the connection ends. Handlers may still be running then.
    [[nodiscard]] port::Task<void> receive();
    /// Waits for running handlers and writes. Call it after the connection is closed.
    [[nodiscard]] port::Task<void> finish();

  private:
    port::Task<void> answer(std::uint64_t correlation, std::uint16_t kind, Buffer body);
    void reply(std::uint64_t correlation, std::expected<Buffer, CallError> result);
    port::Task<void> write();

    CoreState& core_state_;
    port::Connection& connection_;
    const NodeId from_;
    std::vector<port::OutPart> unsent_;
    std::size_t unsent_bytes_ = 0;
    bool is_writing_ = false;
    port::Gate under_way_;
    port::Notifier written_;
};

}  // namespace dlog::peers
