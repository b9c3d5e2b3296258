/// The SQL interface for listeners: sessions that take request bytes and return response bytes. The
/// engine runs in a separate process, so that no core blocks on a query.
#pragma once

#include <memory>
#include <optional>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/metric_sums.h"
#include "port/net.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"
#include "wire/frames.h"

namespace dlog::supervisor {

/// One client's session. Except for `interrupt`, it belongs to the core that opened it.
class Session {
  public:
    virtual ~Session() = default;
    /// Returns the next response chunk. `input` holds the client data that the previous response
    /// requested (`wire::Next`), and is empty at first. A session therefore buffers at most one
    /// call's input and output. Calls must not overlap or follow `kEnd`. If too many statements are
    /// running, the call is queued.
    [[nodiscard]] virtual port::Task<wire::Response> advance(Buffer input) = 0;
    /// Like `advance` with input, but hands the socket off: the engine responds on `connection` and
    /// serves further input from it. Returns false if a handoff is not possible. Otherwise the next
    /// call must be `take_back`, and the connection is detached from its core until then.
    [[nodiscard]] virtual bool lend(port::Connection& /*connection*/, const Buffer& /*input*/) {
        return false;
    }
    /// Waits until the engine returns the client socket, and demands it back at the time `latest`.
    /// If the result has `is_answering`, the next `advance` takes no input and returns the pending
    /// chunk.
    [[nodiscard]] virtual port::Task<wire::Returned> take_back(Instant /*latest*/) { co_return {}; }
    /// Thread-safe. Makes the running statement fail promptly with 57014. Later statements are not
    /// affected, unless the reason is kUnwanted.
    virtual void interrupt(wire::Interrupt reason) = 0;
    /// Registers `changed` to be notified if the session ends unexpectedly, as when the engine
    /// exits. `advance` then returns the reason. Null unregisters.
    virtual void watch_end(port::Notifier* /*changed*/) {}
    [[nodiscard]] virtual bool has_ended() const { return false; }
    /// Sets the client and server addresses shown in `pg_stat_activity`.
    virtual void set_addresses(const port::Endpoint& /*client*/, const port::Endpoint& /*server*/) {
    }
    /// Returns the notifications to send while the session awaits input. The `watch_end` notifier
    /// signals when some may be available.
    [[nodiscard]] virtual Buffer take_notifications() { return {}; }
    /// Whether the session has run LISTEN or holds an advisory lock, in which case its client may
    /// stay idle indefinitely.
    [[nodiscard]] virtual bool may_rest() const { return false; }
    /// Rolls back the client's unfinished work and releases the session. Must be the last call.
    [[nodiscard]] virtual port::Task<void> close() = 0;
};

class Service {
  public:
    virtual ~Service() = default;
    /// Opens a session, starting the engine if necessary. `home` belongs to the calling core.
    [[nodiscard]] virtual port::Task<wire::Result<std::unique_ptr<Session>>> connect(
        port::Spawn& home, access::Caller caller, wire::SessionKind kind) = 0;
    /// True while `./run` is still building the engine. `connect` then fails with 57P03, and
    /// background work should wait instead of recording a failure. Any core may call it.
    [[nodiscard]] virtual bool is_compiling() const { return false; }
    /// Called when the calling core has a new metadata snapshot of topics and ACLs.
    virtual void view_changed(CoreId /*core*/) {}
    /// Adds the calling core's metrics.
    virtual void measure(CoreId /*core*/, node::MetricSums& /*sums*/) const {}
    /// Handles an RPC from another node's SQL service. Returns nullopt to reject it.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> answer(port::Spawn& /*home*/,
                                                                   Buffer /*question*/) {
        co_return std::nullopt;
    }
};

}  // namespace dlog::supervisor
