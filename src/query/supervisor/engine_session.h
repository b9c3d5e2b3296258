/// A client's session in the process of the SQL engine.
#pragma once

#include <cstdint>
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
#include "supervisor/requests/log_calls.h"
#include "supervisor/requests/node_calls.h"
#include "supervisor/privileges.h"
#include "wire/frames.h"

namespace dlog::supervisor {

/// Belongs to its core, where the lane has it until `close`.
class EngineSession : public std::enable_shared_from_this<EngineSession> {
  public:
    /// An interrupt that does not end its statement within this time ends the engine.
    static constexpr Duration kInterruptMost = seconds(2);

    /// `client` is null for a statement that came by HTTP.
    EngineSession(std::shared_ptr<EngineLane> lane, std::int64_t number, Rights rights,
                  const wire::PostgresClient* client);
    EngineSession(const EngineSession&) = delete;
    EngineSession& operator=(const EngineSession&) = delete;

    // These are as in `Session`.
    [[nodiscard]] port::Task<wire::Answer> advance(Buffer input);
    [[nodiscard]] bool lend(port::Connection& connection, const Buffer& input);
    [[nodiscard]] port::Task<wire::Returned> take_back(Instant latest);
    void interrupt(wire::Interrupt reason);
    [[nodiscard]] port::Task<void> close();
    void watch_end(port::Notifier* changed) { watcher_ = changed; }
    [[nodiscard]] Buffer take_notifications();
    [[nodiscard]] bool may_rest() const { return node_.is_listening() || node_.holds_locks(); }
    void set_addresses(contract::Addresses addresses) { info_.addresses = std::move(addresses); }
    /// Interrupts the first piece of the answer if it is not there after this time.
    void limit_time(Duration limit);
    /// The engine has gone before it did anything for the session, so that another one may begin.
    [[nodiscard]] bool is_lost_unused() const {
        return has_lost_engine_ && !has_asked_ && !interrupt_ && !lane_->is_stopping();
    }
    [[nodiscard]] bool has_ended() const { return loss_.has_value() && !is_advancing_; }

    // These return false for what no honest engine sends.

    [[nodiscard]] bool receive(FromEngine frame);
    [[nodiscard]] bool ask(FromEngine question);

    [[nodiscard]] const access::Caller& caller() const { return log_.rights().caller(); }
    [[nodiscard]] const Rights& rights() const { return log_.rights(); }
    /// Without the activity, which its engine has.
    [[nodiscard]] const contract::SessionInfo& info() const { return info_; }
    /// Ends the session with the statement that runs. The client is told the reason.
    void end(wire::Error reason);
    /// The engine has gone.
    void lose_engine();
    /// Ends the session if its caller has lost a right. `now` are the caller's present rights.
    void check_rights(const Rights& now);

  private:
    static port::Task<void> enforce(std::shared_ptr<EngineSession> self);
    /// Like `advance`, but the piece may be empty and ask for a pause.
    [[nodiscard]] port::Task<wire::Answer> next_piece(Buffer input);
    /// Asks the engine for the next piece; with a loan, for all that the client wants.
    void begin(Buffer input);
    /// The engine writes to the client no more. Its note says what the client has got.
    void end_loan(wire::Returned returned);
    [[nodiscard]] wire::Answer last_answer() const;
    /// Puts the notifications that are due before the end of an answer, as PostgreSQL does.
    [[nodiscard]] port::Task<void> add_notifications(wire::Answer* answer);
    void notifications_changed();
    /// Gives up all that the session has at the node. It may be called twice.
    static port::Task<void> release(std::shared_ptr<EngineSession> self);

    const std::shared_ptr<EngineLane> lane_;
    const port::Gate::Hold hold_;
    const std::int64_t number_;
    const bool is_postgres_;
    LogCalls log_;
    contract::SessionInfo info_;
    NodeCalls node_;

    port::Notifier changed_;
    port::Notifier* watcher_ = nullptr;
    std::optional<wire::Answer> answer_;
    Instant deadline_ = kNever;  ///< of `limit_time`
    /// The engine owes a piece, or has the connection.
    bool is_advancing_ = false;
    /// The last piece has asked for it. An interrupt ends it.
    std::optional<contract::Pause> pause_;
    std::optional<std::int32_t> loan_;
    std::optional<wire::Returned> returned_;
    /// The client may have got a part of a message, so that it would not understand an error.
    bool is_half_written_ = false;
    /// A commit or a change of a topic has begun, and the client has no answer since.
    bool has_untold_commit_ = false;
    std::uint32_t answers_before_commit_ = 0;  ///< by the note of the loan
    /// The last answer has ended outside of a transaction, so notifications may follow it.
    bool is_at_rest_ = false;
    port::Gate releasing_;
    bool has_lost_engine_ = false;
    bool has_asked_ = false;  ///< The log was asked for it.
    /// Why the statement that runs is to end.
    std::optional<wire::Interrupt> interrupt_;
    bool is_enforcing_ = false;
    /// When the interrupt came, or the last time at which the statement was still waiting for its
    /// turn.
    Instant interrupted_at_;
    /// Why the session has ended, or will with the statement that runs.
    std::optional<wire::Error> loss_;
};

/// Opens a session on the lane's core, which has it until it is closed.
[[nodiscard]] std::shared_ptr<EngineSession> open_session(const std::shared_ptr<EngineLane>& lane,
                                                          const Rights& rights,
                                                          const wire::SessionKind& kind);

}  // namespace dlog::supervisor
