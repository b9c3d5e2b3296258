/// One client's connection after it came in.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/time.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/sync.h"
#include "port/task.h"
#include "postgres/startup_phase.h"
#include "supervisor/service.h"
#include "wire/error.h"
#include "wire/frames.h"
#include "wire/output.h"

namespace dlog::postgres {

/// Belongs to its core. Reads ahead while a statement runs, so that a client that goes away ends
/// it. A client that does not take its rows holds what fits into one answer, and no thread. While
/// statements are short, the engine has the connection, and this core nothing to do.
class ClientConnection {
  public:
    /// A session may rest for so long, unless it listens or holds a lock.
    static constexpr Duration kIdleMost = seconds(3600);

    /// `session` has not been used yet, and outlives the connection.
    ClientConnection(guard::CoreGuard& guard, Client client, supervisor::Session& session);
    ClientConnection(const ClientConnection&) = delete;
    ClientConnection& operator=(const ClientConnection&) = delete;
    ~ClientConnection();

    /// Serves until either side closes. Nothing of this connection is under way afterwards.
    [[nodiscard]] port::Task<void> run();
    /// Ends `run` soon.
    void close();

  private:
    /// Interrupts what runs, again and again until it has ended: one statement may follow another.
    class Interrupter final : public port::Timer {
      public:
        Interrupter(port::Clock& clock, supervisor::Session& session) : clock_(clock), session_(session) {}
        void fired() override;

      private:
        port::Clock& clock_;
        supervisor::Session& session_;
    };

    static port::Task<void> read_ahead(ClientConnection* self);
    [[nodiscard]] port::Task<void> serve();
    /// Returns false when no message comes any more.
    [[nodiscard]] port::Task<bool> await_message();
    /// Takes all whole messages that have come.
    [[nodiscard]] Buffer take_messages();
    /// `worked` is the time that the session has spent on the answer already.
    [[nodiscard]] port::Task<wire::Answer> advance(Buffer messages, Duration worked = {});
    /// Like `advance`, but lends the connection if it can: then it returns what is left to do.
    [[nodiscard]] port::Task<wire::Answer> lend_or_advance(Buffer messages);
    [[nodiscard]] port::Task<bool> send(Buffer bytes);
    [[nodiscard]] port::Task<void> end_because(wire::Error error);
    void take_what_came();

    guard::CoreGuard& guard_;
    node::Core& core_;
    const port::ConnectionPtr connection_;
    const std::string user_;
    const Instant ends_;
    supervisor::Session& session_;
    Interrupter interrupter_;
    Duration statement_timeout_;

    wire::Output ahead_;  ///< bytes that nobody has looked at
    wire::Output input_;  ///< the bytes before them, which the session has not taken yet
    guard::MemoryBudget::Hold large_message_;

    port::Gate gate_;
    port::Notifier changed_;
    bool is_running_ = false;
    bool is_lent_ = false;
    bool is_closing_ = false;
    bool has_client_finished_ = false;
};

}  // namespace dlog::postgres
