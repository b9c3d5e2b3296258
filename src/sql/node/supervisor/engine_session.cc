#include "supervisor/engine_session.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/sqlstate.h"
#include "contract/role_oid.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "supervisor/idle_waits.h"
#include "supervisor/revocations.h"
#include "supervisor/shared_services.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/session_messages.h"
#include "wire/messages.h"
#include "wire/output.h"
#include "wire/report.h"

namespace dlog::supervisor {

namespace {

/// The interval for resending an interrupt, because a starting statement clears earlier ones.
constexpr Duration kInterruptAgain = milliseconds(100);
/// The limit on unread input returned by the engine, which reads less than this at a time.
constexpr std::size_t kUnreadBytesMax = 64 << 10;

std::vector<Buffer> payload_of(Buffer bytes) {
    std::vector<Buffer> payload;
    if (!bytes.empty()) payload.push_back(std::move(bytes));
    return payload;
}

template <class Change>
bool is_made(const ipc::ToNode& question) {
    const auto* const change = std::get_if<Change>(&question);
    return change != nullptr && !change->is_check;
}

/// Returns whether the request makes a change that ending the session does not roll back.
bool is_lasting(const ipc::ToNode& question) {
    const auto* const write = std::get_if<ipc::WriteRecords>(&question);
    if (const auto* const object = std::get_if<ipc::WriteObject>(&question))
        return object->is_commit;
    return (write != nullptr && write->is_commit) || is_made<ipc::CreateTopic>(question) ||
           is_made<ipc::DropTopic>(question) || is_made<ipc::AlterTopic>(question) ||
           std::holds_alternative<ipc::TruncateTopic>(question);
}

wire::Error unknown_commit() {
    return {.sqlstate = sqlstate::kTransactionResolutionUnknown,
            .message = "the SQL engine exited before reporting whether a change was committed",
            .hint = "Check whether the rows or tables exist before you retry."};
}

}  // namespace

EngineSession::EngineSession(std::shared_ptr<EngineLane> lane, std::int64_t number,
                             Privileges privileges, const wire::PostgresClient* client)
    : lane_(std::move(lane)),
      hold_(lane_->enter()),
      number_(number),
      is_postgres_(client != nullptr),
      has_cancel_key_(is_postgres_ && client->cancel_key.process != 0),
      log_(lane_->core(), lane_->access(), std::move(privileges),
           lane_->services().committer(lane_->core().id()),
           {lane_->questions(), lane_->records(), number}),
      info_{.process = has_cancel_key_ ? client->cancel_key.process
                                       : lane_->services().take_process_number(),
            .user = caller().principal.name,
            .user_oid = contract::role_oid(caller().principal.name),
            .addresses = {.client_host = caller().host},
            .start_ms = lane_->core().shard.wall_now().ms},
      node_(*lane_, log_.log(), log_.access_calls(), info_,
            is_postgres_ ? [this] { notifications_changed(); } : std::function<void()>()),
      locks_(lane_->questions(), log_.log(), info_.process) {
    log_.on_ranges([this](const std::string& topic, std::int32_t partition) {
        lane_->show_range(topic, partition);
    });
    log_.lock_as(info_.process, [this] {
        std::tie(has_unreported_commit_, answers_before_commit_) = before_commit_;
    });
    log_.check_locks_with([this] { return locks_.take_check(); });
    log_.use_objects(lane_->services().objects().on(lane_->core().id()), lane_->object_usage);
}

wire::Response EngineSession::last_answer() const {
    if (!is_postgres_) return {.error = loss_};
    if (is_half_written_) return {};
    wire::Output output;
    write_report(output, wire::Severity::kFatal, *loss_);
    return {.bytes = output.take()};
}

void EngineSession::begin(Buffer input, bool saves_state) {
    DLOG_ASSERT(!is_advancing_ && !answer_);
    interrupt_.reset();
    is_cancelled_ = false;
    is_advancing_ = true;
    log_.set_interrupted(false);
    idle_since_.reset();
    responses_seen_ = 0;
    ipc::Advance message;
    message.saves_state = saves_state;
    message.topics_version = log_.topics_version();
    message.note = loan_.value_or(-1);
    (void)lane_->link().send({.session = number_}, message, payload_of(std::move(input)));
}

void EngineSession::limit_time(Duration limit) {
    deadline_ = lane_->core().ports.clock.now() + limit;
}

port::Task<wire::Response> EngineSession::advance(Buffer input) {
    const std::shared_ptr<EngineSession> self = shared_from_this();
    for (;;) {
        if (pause_) {
            const auto is_cut = [this] { return !pause_ || loss_.has_value(); };
            co_await wait_for_input(*pause_, &log_.log(), &changed_, is_cut);
        }
        pause_.reset();
        wire::Response answer = co_await next_piece(std::exchange(input, {}));
        if (answer.next == wire::Next::kInput && !answer.is_in_transaction)
            idle_since_ = lane_->core().ports.clock.now();
        const bool is_paused = answer.pause.has_value();
        if (!interrupt_) pause_ = std::move(answer.pause);
        if (!is_paused || !answer.bytes.empty()) co_return answer;
    }
}

std::optional<Instant> EngineSession::idle_since() {
    if (loan_) {
        const std::uint32_t count = lane_->loans().note(*loan_).answer_count();
        if (std::exchange(responses_seen_, count) != count)
            idle_since_ = lane_->core().ports.clock.now();
    }
    return suspend && !loss_ && !may_rest() ? idle_since_ : std::nullopt;
}

port::Task<Buffer> EngineSession::save() {
    const std::shared_ptr<EngineSession> self = shared_from_this();
    if (loan_) (void)lane_->link().send({.session = number_}, ipc::Recall());
    while (loan_) (void)co_await changed_.wait();
    if (is_advancing_ || !idle_since()) co_return Buffer();
    begin({}, true);
    const wire::Response saved = co_await next_piece({});
    is_saved_ = !loss_ && !saved.bytes.empty() && saved.bytes.size() <= wire::kSavedSessionBytesMax;
    // The chunk shares a larger buffer.
    co_return is_saved_ ? Buffer::copy_of(saved.bytes.view()) : Buffer();
}

port::Task<wire::Response> EngineSession::next_piece(Buffer input) {
    DLOG_ASSERT(!loan_ && (!is_advancing_ || input.empty()), input.size());
    // The session may have been opened after the engine exited.
    if (lane_->link().has_ended()) lose_engine();
    if (!is_advancing_ && !loss_) begin(std::move(input));
    const auto is_owed = [this] { return is_advancing_ && !answer_ && !has_lost_engine_; };
    const Instant deadline = std::exchange(deadline_, kNever);
    while (deadline != kNever && is_owed()) {
        if (co_await changed_.wait_until(lane_->core().ports.clock, deadline)) continue;
        interrupt(wire::Interrupt::kTimedOut);
        break;
    }
    while (is_owed()) (void)co_await changed_.wait();
    is_advancing_ = false;
    // A client that does not read its last response can keep its connection for a long time.
    if (loss_) release_if_locking();
    if (!answer_ || (loss_ && !has_unreported_commit_)) co_return last_answer();
    // The client must receive the outcome of its commit, even if the session has been lost.
    is_half_written_ = false;
    if (wire::ends_ready(answer_->bytes.view())) has_unreported_commit_ = false;
    wire::Response answer = *std::exchange(answer_, std::nullopt);
    if (node_.is_listening()) co_await add_notifications(&answer);
    co_return answer;
}

port::Task<void> EngineSession::add_notifications(wire::Response* answer) {
    const ByteView bytes = answer->bytes.view();
    if (bytes.empty()) co_return;
    is_at_rest_ = false;
    const bool ends_idle = wire::ends_ready(bytes) && bytes.back() == 'I';
    if (answer->next != wire::Next::kInput || !ends_idle || loss_) co_return;
    co_await node_.catch_up();
    is_at_rest_ = true;
    const Buffer notifications = take_notifications();
    if (notifications.empty()) co_return;
    const std::size_t ready_at = bytes.size() - wire::kHeadBytes - 1;
    wire::Output output;
    output.bytes(bytes.first(ready_at));
    output.bytes(notifications.view());
    output.bytes(bytes.subspan(ready_at));
    answer->bytes = output.take();
}

Buffer EngineSession::take_notifications() {
    return is_at_rest_ && !is_advancing_ && !loss_ ? node_.take_notifications() : Buffer();
}

void EngineSession::notifications_changed() {
    const std::shared_ptr<EngineSession> self = shared_from_this();
    if (node_.has_lost_notifications()) {
        return end({.sqlstate = sqlstate::kProgramLimitExceeded,
                    .message = "terminating session: too many pending notifications",
                    .hint = "Read notifications promptly, and keep a listening session's "
                            "transactions short."});
    }
    if (watcher_ != nullptr) watcher_->notify_all();
}

bool EngineSession::lend(port::Connection& connection, const Buffer& input) {
    // No handoff during LISTEN, because the node writes notifications to the socket itself.
    if (loss_ || lane_->has_ended() || node_.is_listening()) return false;
    loan_ = lane_->loans().lend(connection);
    if (loan_) begin(input);
    return loan_.has_value();
}

port::Task<wire::Returned> EngineSession::take_back(Instant latest) {
    const std::shared_ptr<EngineSession> self = shared_from_this();
    while (!returned_) {
        if (co_await changed_.wait_until(lane_->core().ports.clock, latest)) continue;
        (void)lane_->link().send({.session = number_}, ipc::Recall());
        latest = kNever;
    }
    co_return *std::exchange(returned_, std::nullopt);
}

void EngineSession::end_handoff(wire::Returned returned) {
    const shm::Note& note = lane_->loans().note(*loan_);
    is_half_written_ = note.is_writing();
    idle_since_ = returned.is_answering ? std::nullopt : idle_since();
    if (note.answer_count() != answers_before_commit_) has_unreported_commit_ = false;
    lane_->loans().end(*std::exchange(loan_, std::nullopt));
    is_advancing_ = returned.is_answering;
    returned_ = std::move(returned);
    if (!loss_) return;
    log_.set_interrupted(true);
    locks_.wake();
}

bool EngineSession::ask(FromEngine question) {
    has_asked_ = true;
    if (is_lasting(question.message)) {
        before_commit_ = {has_unreported_commit_, answers_before_commit_};
        has_unreported_commit_ = true;
        if (loan_) answers_before_commit_ = lane_->loans().note(*loan_).answer_count();
    }
    if (LockCalls::takes(question.message)) {
        locks_.handle(std::move(question));
        return true;
    }
    if (NodeCalls::takes(question.message)) return node_.ask(std::move(question));
    return log_.ask(std::move(question));
}

bool EngineSession::receive(FromEngine frame) {
    if (const auto* const told = std::get_if<ipc::Interrupted>(&frame.message)) {
        if (!told->is_running) interrupted_at_ = lane_->core().ports.clock.now();
        return true;
    }
    if (const auto* const denied = std::get_if<ipc::Denied>(&frame.message)) {
        if (const auto& note = lane_->access().note_denial)
            note(lane_->core().id(), caller(), denied->message);
        return true;
    }
    if (const auto* const told = std::get_if<ipc::Returned>(&frame.message)) {
        auto returned = ipc::returned_in(*told, std::move(frame.payload));
        if (!loan_ || !returned || returned->unread.size() > kUnreadBytesMax) return false;
        end_handoff(*std::move(returned));
        changed_.notify_all();
        return true;
    }
    if (!is_advancing_ || answer_ || loan_) return false;
    if (const auto* const piece = std::get_if<ipc::Piece>(&frame.message)) {
        // pg_stat_activity uses this value only while the session is suspended.
        info_.activity.application =
            piece->application.substr(0, contract::Activity::kTextBytesMax);
        answer_ = ipc::answer_in(*piece, std::move(frame.payload));
    } else if (const auto* const failed = std::get_if<ipc::Failed>(&frame.message)) {
        // For PostgreSQL clients, errors must arrive as protocol bytes, so Failed is invalid.
        if (!is_postgres_) answer_ = wire::Response{.error = ipc::error_in(*failed)};
    }
    const bool is_answer = answer_.has_value();
    // The waiting coroutine moves `answer_` out during this call, so `is_answer` had to be computed
    // first.
    changed_.notify_all();
    return is_answer;
}

void EngineSession::lose_engine() {
    has_lost_engine_ = true;
    if (loan_) end_handoff({.is_answering = true});
    if (has_unreported_commit_) loss_ = unknown_commit();
    if (!loss_) loss_ = lane_->end_error();
    if (lane_->is_stopping()) log_.end();
    log_.abort_uploads();
    release_if_locking();
    changed_.notify_all();
    if (watcher_ != nullptr) watcher_->notify_all();
}

void EngineSession::end(wire::Error reason) {
    if (loss_) return;
    loss_ = std::move(reason);
    if (loan_) lane_->loans().note(*loan_).recall();
    interrupt(wire::Interrupt::kUnwanted);
    if (!is_advancing_) release_if_locking();
    if (watcher_ != nullptr) watcher_->notify_all();
}

void EngineSession::revoke_locks() {
    end({.sqlstate = sqlstate::kSerializationFailure,
         .message = "terminating session: the SQL engine stopped responding while it held locks",
         .hint = "Reconnect and retry any uncommitted work."});
    release_if_locking();
}

void EngineSession::release_if_locking() {
    if (holds_locks()) lane_->core().ports.spawn.spawn(release(shared_from_this()));
}

port::Task<void> EngineSession::release(std::shared_ptr<EngineSession> self) {
    while (self->releasing_.held() > 0) co_await self->releasing_.left().wait();
    const port::Gate::Hold hold = self->releasing_.enter();
    self->log_.set_interrupted(true);
    co_await self->locks_.close();
    co_await self->node_.close();
    co_await self->log_.close();
    // Release locks last, so that the next holder sees everything committed under them.
    co_await self->locks_.release_locks();
    co_await self->node_.release_locks();
}

void EngineSession::interrupt(wire::Interrupt reason) {
    if (has_lost_engine_) return;
    // A request that failed now could overtake the interrupt, and the engine would report a
    // cancellation to the client instead of the termination. So wait for the socket.
    if (!loss_ || !loan_) log_.set_interrupted(is_advancing_ || pause_.has_value());
    ipc::Interrupt message;
    message.reason = static_cast<std::int8_t>(reason);
    (void)lane_->link().send({.session = number_}, message);
    locks_.wake();
    if (std::exchange(pause_, std::nullopt)) return changed_.notify_all();
    if (!is_advancing_) return;
    is_cancelled_ |= reason == wire::Interrupt::kRequested || loss_.has_value();
    if (!std::exchange(interrupt_, reason)) {
        interrupted_at_ = lane_->core().ports.clock.now();
        if (!is_enforcing_) lane_->core().ports.spawn.spawn(enforce(shared_from_this()));
    }
}

port::Task<void> EngineSession::enforce(std::shared_ptr<EngineSession> self) {
    node::Core& core = self->lane_->core();
    EngineProcess& process = self->lane_->process();
    self->is_enforcing_ = true;
    bool is_overdue = false;
    const auto goes_on = [&] {
        return self->interrupt_ && self->is_advancing_ && !self->answer_ && !self->has_lost_engine_;
    };
    Instant counted_from = self->interrupted_at_;
    Duration cpu_before = process.cpu_time();
    while (goes_on()) {
        const Instant again = core.ports.clock.now() + kInterruptAgain;
        if (co_await self->changed_.wait_until(core.ports.clock, again)) continue;
        if (!goes_on()) break;
        // A commit cannot be cancelled and has its own timeouts, so do not kill the engine for it.
        // The same holds for a lock request that is waiting for an RPC, and for a paused engine.
        if (self->log_.is_committing() || self->node_.is_committing() || self->locks_.is_busy())
            self->interrupted_at_ = core.ports.clock.now();
        else if (process.is_paused())
            self->interrupted_at_ = self->interrupted_at_ + kInterruptAgain;
        const Duration cpu = process.cpu_time();
        if (std::exchange(counted_from, self->interrupted_at_) != self->interrupted_at_ &&
            !process.is_paused())
            cpu_before = cpu;
        const bool is_starved = cpu > Duration{} && cpu - cpu_before < kInterruptCpuMin;
        const bool is_late = core.ports.clock.now() - self->interrupted_at_ >=
                             (is_starved ? kStarvedInterruptMax : kInterruptMax);
        const bool was_late = std::exchange(is_overdue, is_late);
        if (was_late != is_late) process.overdue_sessions += is_late ? 1 : -1;
        if (is_late && (self->is_cancelled_ || process.overdue_sessions >= process.sessions)) {
            self->lane_->kill("a statement of " + self->caller().principal.text() +
                              " could not be cancelled");
            break;
        }
        if (is_late && !was_late) {
            core.ports.log.warn(
                "a statement ignores its timeout or disconnect; pg_cancel_backend ends its engine",
                {{"user", self->info_.user}, {"pid", self->info_.process}});
        }
        ipc::Interrupt message;
        message.reason = static_cast<std::int8_t>(*self->interrupt_);
        (void)self->lane_->link().send({.session = self->number_}, message);
    }
    if (is_overdue) --process.overdue_sessions;
    self->is_enforcing_ = false;
}

port::Task<void> EngineSession::close() {
    const std::shared_ptr<EngineSession> self = shared_from_this();
    suspend = nullptr;
    lane_->forget(number_, !is_saved_);
    (void)lane_->link().send({.session = number_}, ipc::CloseSession());
    co_await release(self);
    if (!has_cancel_key_) lane_->services().give_back(info_.process);
}

std::shared_ptr<EngineSession> open_session(const std::shared_ptr<EngineLane>& lane,
                                            const Privileges& privileges,
                                            const wire::SessionKind& kind) {
    EngineLink& link = lane->link();
    const std::int64_t number = lane->next_number();
    const ipc::Address address{.session = number};
    const std::string& user = privileges.caller().principal.name;
    const auto* const client = std::get_if<wire::PostgresClient>(&kind);
    const auto* const asked = std::get_if<wire::ApiRequest>(&kind);
    if (client != nullptr) {
        (void)link.send(address, ipc::to_message(user, *client));
    } else if (asked != nullptr) {
        ipc::OpenRequest message = ipc::to_message(user, asked->request);
        message.database = asked->database;
        (void)link.send(address, message);
    } else {
        const auto& statement = std::get<wire::HttpStatement>(kind);
        (void)link.send(address, ipc::to_message(user, statement),
                        payload_of(Buffer::copy_of(as_bytes(statement.text))));
    }
    const auto session = std::make_shared<EngineSession>(lane, number, privileges, client);
    session->set_database(wire::database_of(kind));
    if (asked != nullptr) session->limit_time(asked->time_limit);
    lane->add(number, session);
    lane->keeper().offer(privileges);
    // The ACLs may have changed while the engine was starting.
    if (auto reason = Revocations(lane->core()).find(privileges, session->info().database))
        session->end(*std::move(reason));
    return session;
}

}  // namespace dlog::supervisor
