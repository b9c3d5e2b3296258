/// The node's side of a client session in an SQL engine process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/time.h"
#include "contract/node.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_lane.h"
#include "supervisor/privileges.h"
#include "supervisor/requests/lock_calls.h"
#include "supervisor/requests/log_calls.h"
#include "supervisor/requests/node_calls.h"
#include "wire/frames.h"

namespace dlog::supervisor {

/// Belongs to its core. Its `EngineLane` holds a reference to it until `close`.
class EngineSession : public std::enable_shared_from_this<EngineSession> {
  public:
    /// If an interrupt does not stop its statement within this time, the engine is killed. An
    /// engine that has had less than `kInterruptCpuMin` meanwhile may be starved, and gets longer.
    /// After a timeout or a disconnect, the statement runs on while the engine has other sessions.
    static constexpr Duration kInterruptMax = seconds(2);
    static constexpr Duration kInterruptCpuMin = seconds(1);
    static constexpr Duration kStarvedInterruptMax = seconds(30);

    /// `client` is null for a statement received over HTTP.
    EngineSession(std::shared_ptr<EngineLane> lane, std::int64_t number, Privileges privileges,
                  const wire::PostgresClient* client);
    EngineSession(const EngineSession&) = delete;
    EngineSession& operator=(const EngineSession&) = delete;

    // See `Session` for these methods.
    [[nodiscard]] port::Task<wire::Response> advance(Buffer input);
    [[nodiscard]] bool lend(port::Connection& connection, const Buffer& input);
    [[nodiscard]] port::Task<wire::Returned> take_back(Instant latest);
    void interrupt(wire::Interrupt reason);
    [[nodiscard]] port::Task<void> close();
    void watch_end(port::Notifier* changed) { watcher_ = changed; }
    [[nodiscard]] Buffer take_notifications();
    [[nodiscard]] bool may_rest() const { return node_.is_listening() || node_.holds_locks(); }
    void set_database(std::string name) { info_.database = std::move(name); }
    void set_addresses(contract::Addresses addresses) { info_.addresses = std::move(addresses); }
    /// Sets a timeout for the first response chunk, after which the session is interrupted.
    void limit_time(Duration limit);
    /// Whether the engine exited before doing any work for the session, so a retry is safe.
    [[nodiscard]] bool is_lost_unused() const {
        return has_lost_engine_ && !has_asked_ && !interrupt_ && !lane_->is_stopping();
    }
    [[nodiscard]] bool has_ended() const { return loss_.has_value() && !is_advancing_; }

    // These return false if the engine violates the protocol.

    [[nodiscard]] bool receive(FromEngine frame);
    [[nodiscard]] bool ask(FromEngine question);

    [[nodiscard]] const access::Caller& caller() const { return log_.privileges().caller(); }
    [[nodiscard]] const Privileges& privileges() const { return log_.privileges(); }
    /// Excludes the current activity, which only the engine knows.
    [[nodiscard]] const contract::SessionInfo& info() const { return info_; }
    [[nodiscard]] const LockCalls& locks() const { return locks_; }
    /// Terminates the session and its running statement, and sends `reason` to the client.
    void end(wire::Error reason);
    [[nodiscard]] bool holds_locks() const { return node_.holds_locks() || locks_.holds_locks(); }
    /// Ends the session and releases its locks, without waiting for its hung engine.
    void revoke_locks();
    /// Called when the engine has exited.
    void lose_engine();
    /// Returns since when the session has waited for its client, or nullopt if it is active or is
    /// known to need its engine.
    [[nodiscard]] std::optional<Instant> idle_since();
    /// Returns the session's state (`backend::Conversation::save`), or an empty buffer. It takes
    /// back a handed-off socket. `advance` and `lend` must wait for the result.
    [[nodiscard]] port::Task<Buffer> save();
    /// Makes the session's owner call `save`, and close the session if that succeeds.
    std::function<void()> suspend;
    /// Takes over the identity of an earlier session of the same client.
    void continue_as(contract::SessionInfo info) { info_ = std::move(info); }

  private:
    static port::Task<void> enforce(std::shared_ptr<EngineSession> self);
    /// Like `advance`, but the chunk may be empty and request a pause.
    [[nodiscard]] port::Task<wire::Response> next_piece(Buffer input);
    /// Requests the next response chunk. If the client socket was handed off to the engine, the
    /// engine also reads and serves the client's later messages.
    void begin(Buffer input, bool saves_state = false);
    /// Takes the client socket back from the engine. The `Note` in shared memory records what the
    /// client has received.
    void end_handoff(wire::Returned returned);
    [[nodiscard]] wire::Response last_answer() const;
    /// Inserts pending notifications before ReadyForQuery, as PostgreSQL does.
    [[nodiscard]] port::Task<void> add_notifications(wire::Response* answer);
    void notifications_changed();
    /// Releases the locks early, because a client that stops reading may keep its connection for a
    /// long time.
    void release_if_locking();
    /// Releases all of the session's resources on the node. Idempotent.
    static port::Task<void> release(std::shared_ptr<EngineSession> self);

    const std::shared_ptr<EngineLane> lane_;
    const port::Gate::Hold hold_;
    const std::int64_t number_;
    const bool is_postgres_;
    /// Otherwise the session takes a process number of its own.
    const bool has_cancel_key_;
    LogCalls log_;
    contract::SessionInfo info_;
    NodeCalls node_;
    LockCalls locks_;

    port::Notifier changed_;
    port::Notifier* watcher_ = nullptr;
    std::optional<wire::Response> answer_;
    Instant deadline_ = kNever;  ///< set by `limit_time`
    /// A response chunk is pending, or the engine holds the client socket.
    bool is_advancing_ = false;
    /// The pause requested by the last chunk. An interrupt cancels it.
    std::optional<contract::Pause> pause_;
    std::optional<std::int32_t> loan_;
    std::optional<wire::Returned> returned_;
    /// The client may have received a partial message, so it could not parse an error message.
    bool is_half_written_ = false;
    /// A commit or topic change has started, and its outcome has not been sent to the client.
    bool has_unreported_commit_ = false;
    /// The number of responses sent before the commit, from the socket handoff's `Note`.
    std::uint32_t answers_before_commit_ = 0;
    /// The two members above as they were before the last commit request.
    std::pair<bool, std::uint32_t> before_commit_;
    /// The last response ended outside a transaction, so notifications may be sent.
    bool is_at_rest_ = false;
    /// See `idle_since`. During a handoff, it is the time at which `responses_seen_` last changed.
    std::optional<Instant> idle_since_;
    std::uint32_t responses_seen_ = 0;
    bool is_saved_ = false;
    port::Gate releasing_;
    bool has_lost_engine_ = false;
    bool has_asked_ = false;  ///< The engine has sent a request for this session.
    /// The reason for the pending interrupt.
    std::optional<wire::Interrupt> interrupt_;
    /// The statement was interrupted, and not only by `statement_timeout`.
    bool is_cancelled_ = false;
    bool is_enforcing_ = false;
    /// When the interrupt was issued, or when the statement was last reported as still queued.
    Instant interrupted_at_;
    /// Why the session has ended, or will end after the running statement.
    std::optional<wire::Error> loss_;
};

/// Opens a session on the lane's core. The lane holds it until it is closed.
[[nodiscard]] std::shared_ptr<EngineSession> open_session(const std::shared_ptr<EngineLane>& lane,
                                                          const Privileges& privileges,
                                                          const wire::SessionKind& kind);

}  // namespace dlog::supervisor
