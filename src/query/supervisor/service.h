/// SQL for the doors that clients come in by: sessions that take bytes and answer in bytes. The
/// engine works behind them, in a process of its own, so that no core waits for a query.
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

/// One client's session. Belongs to the core that opened it, but for `interrupt`.
class Session {
  public:
    virtual ~Session() = default;
    /// Returns the next piece of the answer. `input` has what the last answer asked for
    /// (`wire::Next`), and is empty at first. So a session never holds more input than one call has
    /// brought, nor more output than one returns. One call at a time, and none after the end. If
    /// too many statements run, it waits for its turn.
    [[nodiscard]] virtual port::Task<wire::Answer> advance(Buffer input) = 0;
    /// Like `advance` with input, but the engine answers on `connection`, and goes on with what the
    /// client sends there. Returns false if it cannot have this connection. Otherwise `take_back`
    /// is the next call, and the connection has left its core until then.
    [[nodiscard]] virtual bool lend(port::Connection& /*connection*/, const Buffer& /*input*/) {
        return false;
    }
    /// Returns when the engine has given the connection back, which it is asked to at `latest`. If
    /// it `is_answering`, the next `advance` takes no input, and returns that piece.
    [[nodiscard]] virtual port::Task<wire::Returned> take_back(Instant /*latest*/) { co_return {}; }
    /// Any thread: the statement that runs fails soon with 57014. A later one does not, unless the
    /// reason is kUnwanted.
    virtual void interrupt(wire::Interrupt reason) = 0;
    /// The session may end by itself, with the engine: then `advance` says why. `changed` is
    /// notified when that happens; null: nobody is any more.
    virtual void watch_end(port::Notifier* /*changed*/) {}
    [[nodiscard]] virtual bool has_ended() const { return false; }
    /// Says where the client has connected from and to, for `pg_stat_activity`.
    virtual void set_addresses(const port::Endpoint& /*client*/, const port::Endpoint& /*server*/) {
    }
    /// Returns messages that the client is to get while the session needs input: notifications.
    /// The notifier of `watch_end` tells when there may be some.
    [[nodiscard]] virtual Buffer take_notifications() { return {}; }
    /// The session listens or holds a lock, so its client may be silent for any time.
    [[nodiscard]] virtual bool may_rest() const { return false; }
    /// Ends what the client has begun. It must be the last call.
    [[nodiscard]] virtual port::Task<void> close() = 0;
};

class Service {
  public:
    virtual ~Service() = default;
    /// Opens the engine if nobody has asked before. `home` is of the calling core.
    [[nodiscard]] virtual port::Task<wire::Result<std::unique_ptr<Session>>> connect(
        port::Spawn& home, access::Caller caller, wire::SessionKind kind) = 0;
    /// True while `./run` is still building the engine. `connect` then fails with 57P03, and
    /// background work should wait instead of recording a failure. Any core may call it.
    [[nodiscard]] virtual bool is_compiling() const { return false; }
    /// The calling core has a new view of the topics and rules.
    virtual void view_changed(CoreId /*core*/) {}
    /// Adds the numbers of the calling core.
    virtual void measure(CoreId /*core*/, node::MetricSums& /*sums*/) const {}
    /// Answers the SQL service of another node; returns nothing to refuse.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> answer(port::Spawn& /*home*/,
                                                                   Buffer /*question*/) {
        co_return std::nullopt;
    }
};

}  // namespace dlog::supervisor
