/// One PostgreSQL client connection after the startup phase.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/time.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/sync.h"
#include "port/task.h"
#include "sqlnode/postgres/startup_phase.h"
#include "supervisor/service.h"
#include "wire/error.h"
#include "wire/frames.h"
#include "wire/output.h"

namespace dlog::postgres {

/// Reads ahead while a statement runs, so that a client disconnect cancels it. A client that does
/// not read its rows holds one response buffer and no thread. While statements are short, the
/// socket is handed off to the SQL engine and this core does no work for it. Belongs to its core.
class ClientConnection {
  public:
    /// The idle timeout of a session that neither listens for notifications nor holds a lock.
    static constexpr Duration kIdleMax = seconds(3600);

    /// `session` must be unused, and must outlive the connection.
    ClientConnection(guard::CoreGuard& guard, Client client, supervisor::Session& session);
    ClientConnection(const ClientConnection&) = delete;
    ClientConnection& operator=(const ClientConnection&) = delete;
    ~ClientConnection();

    /// Serves until either side closes. No operation of this connection is pending afterwards.
    [[nodiscard]] port::Task<void> run();
    /// Makes `run` return promptly.
    void close();

  private:
    /// Interrupts the session repeatedly until it stops, because one statement may follow another.
    class Interrupter final : public port::Timer {
      public:
        Interrupter(port::Clock& clock, supervisor::Session& session)
            : clock_(clock), session_(session) {}
        void fired() override;

      private:
        port::Clock& clock_;
        supervisor::Session& session_;
    };

    static port::Task<void> read_ahead(ClientConnection* self);
    [[nodiscard]] port::Task<void> serve();
    /// Waits for the client's message after `last`. Returns false if no more will arrive.
    [[nodiscard]] port::Task<bool> await_message(const wire::Response* last);
    /// Takes all complete messages that have arrived.
    [[nodiscard]] Buffer take_messages();
    /// `worked` is the time that the session has already spent on this response.
    [[nodiscard]] port::Task<wire::Response> advance(Buffer messages, Duration worked = {});
    /// Like `advance`, but hands the socket off to the engine if possible, and then completes any
    /// work that remains when the socket comes back.
    [[nodiscard]] port::Task<wire::Response> hand_off_or_advance(Buffer messages);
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

    wire::Output ahead_;  ///< bytes read ahead and not yet parsed
    wire::Output input_;  ///< earlier bytes that the session has not consumed yet
    guard::MemoryBudget::Hold large_message_;

    port::Gate gate_;
    port::Notifier changed_;
    bool is_running_ = false;
    bool is_lent_ = false;
    bool is_closing_ = false;
    bool has_client_finished_ = false;
};

}  // namespace dlog::postgres
