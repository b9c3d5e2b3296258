#include "sqlnode/postgres/connection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/sqlstate.h"
#include "port/close_after.h"
#include "port/spawn.h"
#include "wire/messages.h"
#include "wire/report.h"

namespace dlog::postgres {

namespace {

constexpr std::size_t kReadBytes = 16 << 10;
/// The maximum read-ahead while a statement runs.
constexpr std::size_t kAheadBytesMax = 256 << 10;
/// Larger messages must reserve memory from the core's budget.
constexpr std::size_t kSmallMessageBytes = 1 << 20;
/// The timeout for receiving a message. Each MiB adds a second.
constexpr Duration kMessageMax = seconds(60);
/// A socket handoff ends after this time, so that idle sessions are detected.
constexpr Duration kLoanMax = seconds(60);

constexpr char kIdleInTransactionSessionTimeout[] = "25P03";

wire::Error idle_error(const wire::Response& last) {
    if (last.idle_timeout.ns > 0 && last.is_in_transaction) {
        return {.sqlstate = kIdleInTransactionSessionTimeout,
                .message = "terminating connection due to idle-in-transaction timeout"};
    }
    return {.sqlstate = sqlstate::kIdleSessionTimeout,
            .message = "terminating connection due to idle-session timeout"};
}

}  // namespace

void ClientConnection::Interrupter::fired() {
    // Always report a timeout. The only other cause is a disconnect, after which no client reads
    // the error.
    session_.interrupt(wire::Interrupt::kTimedOut);
    if (is_armed()) clock_.disarm(*this);
    clock_.arm(*this, clock_.now() + milliseconds(100));
}

ClientConnection::ClientConnection(guard::CoreGuard& guard, Client client,
                                   supervisor::Session& session)
    : guard_(guard),
      core_(guard.core),
      connection_(std::move(client.connection)),
      user_(guard::share_of(client.caller)),
      ends_(client.ends),
      session_(session),
      interrupter_(core_.ports.clock, session) {
    session_.watch_end(&changed_);
}

ClientConnection::~ClientConnection() {
    session_.watch_end(nullptr);
}

port::Task<void> ClientConnection::run() {
    core_.ports.spawn.spawn(read_ahead(this));
    co_await serve();
    close();
    while (gate_.held() > 0) co_await gate_.left().wait();
}

void ClientConnection::close() {
    if (std::exchange(is_closing_, true)) return;
    session_.interrupt(wire::Interrupt::kUnwanted);
    if (is_running_) interrupter_.fired();
    connection_->close();
    changed_.notify_all();
}

port::Task<void> ClientConnection::read_ahead(ClientConnection* self) {
    const port::Gate::Hold hold = self->gate_.enter();
    Buffer room = Buffer::allocate(kReadBytes);
    while (!self->is_closing_) {
        if (self->is_lent_ || self->ahead_.size() >= kAheadBytesMax) {
            (void)co_await self->changed_.wait();
            continue;
        }
        const auto count = co_await self->connection_->read(room.mutable_view());
        if (!count || *count == 0) break;
        self->ahead_.bytes(room.view().first(*count));
        self->changed_.notify_all();
    }
    self->has_client_finished_ = true;
    // If the client disconnects with messages still queued, they are still executed.
    if (self->is_running_ && self->ahead_.empty()) self->interrupter_.fired();
    self->changed_.notify_all();
}

void ClientConnection::take_what_came() {
    if (ahead_.empty()) return;
    input_.bytes(ahead_.view());
    ahead_.cut(0);
    changed_.notify_all();
}

Buffer ClientConnection::take_messages() {
    const Buffer all = input_.take();
    const ByteView messages = wire::whole_messages(all.view());
    input_.bytes(all.view().subspan(messages.size()));
    return all.slice(0, messages.size());
}

port::Task<bool> ClientConnection::await_message(const wire::Response* last) {
    port::Clock& clock = core_.ports.clock;
    const bool has_timeout = last->idle_timeout.ns > 0;
    Instant deadline =
        clock.now() + (has_timeout ? std::min(last->idle_timeout, kIdleMax) : kIdleMax);
    bool has_begun = false;
    while (!is_closing_) {
        take_what_came();
        const ByteView bytes = input_.view();
        const auto message = wire::first_message(bytes);
        // The session itself reports a malformed message, or the reason why it ended.
        if (!message || *message || session_.has_ended()) co_return true;
        if (has_client_finished_) co_return false;
        if (!has_begun && !bytes.empty()) {
            has_begun = true;
            const std::size_t size = bytes.size() < wire::kHeadBytes
                                         ? 0
                                         : load_big_endian<std::uint32_t>(bytes.data() + 1);
            if (size > kSmallMessageBytes) {
                large_message_ = co_await guard_.budget.take(size, user_);
            }
            deadline = clock.now() + kMessageMax + seconds(static_cast<std::int64_t>(size >> 20));
        }
        if (Buffer notifications = session_.take_notifications(); !notifications.empty()) {
            // `serve` reports the expired authentication to the client.
            if (clock.now() >= ends_) co_return true;
            if (!co_await send(std::move(notifications))) co_return false;
            continue;
        }
        if (!has_begun && !has_timeout && session_.may_rest()) deadline = kNever;
        if (ahead_.empty() && !has_client_finished_ && !is_closing_ &&
            !co_await changed_.wait_until(clock, deadline)) {
            wire::Error error = idle_error(*last);
            if (has_begun) error.message = "timed out waiting for the rest of a message";
            co_await end_because(std::move(error));
            co_return false;
        }
    }
    co_return false;
}

port::Task<wire::Response> ClientConnection::advance(Buffer messages, Duration worked) {
    port::Clock& clock = core_.ports.clock;
    // The timer is already armed if the client disconnected during a socket handoff.
    if (statement_timeout_.ns > 0 && !is_closing_ && !interrupter_.is_armed()) {
        clock.arm(interrupter_, clock.now() + statement_timeout_ - worked);
    }
    is_running_ = true;
    wire::Response answer = co_await session_.advance(std::move(messages));
    is_running_ = false;
    if (interrupter_.is_armed()) clock.disarm(interrupter_);
    statement_timeout_ = answer.statement_timeout;
    if (answer.next != wire::Next::kOutput) large_message_ = {};
    co_return answer;
}

port::Task<wire::Response> ClientConnection::hand_off_or_advance(Buffer messages) {
    // The socket can be handed off only while no read is pending. That holds right after
    // `read_ahead` has received complete messages, before it reads more.
    const bool is_at_rest = input_.empty() && ahead_.empty() && !has_client_finished_ &&
                            !is_closing_ && messages.size() <= kReadBytes;
    if (!is_at_rest || !session_.lend(*connection_, messages)) {
        co_return co_await advance(std::move(messages));
    }
    is_lent_ = true;
    const wire::Returned returned =
        co_await session_.take_back(std::min(ends_, core_.ports.clock.now() + kLoanMax));
    is_lent_ = false;
    is_running_ = returned.is_answering;
    statement_timeout_ = returned.statement_timeout;
    ahead_.bytes(returned.unread.view());
    if (!core_.ports.net.adopt(*connection_)) close();
    changed_.notify_all();
    if (!returned.is_answering) co_return wire::Response{.next = wire::Next::kInput};
    co_return co_await advance({}, returned.worked);
}

port::Task<bool> ClientConnection::send(Buffer bytes) {
    if (bytes.empty()) co_return true;
    // The write timeout equals the idle timeout, because the client may be busy with earlier rows.
    const port::CloseAfter limit(core_.ports.clock, *connection_, core_.config.connection_idle_max);
    std::vector<port::OutPart> parts;
    parts.emplace_back(std::move(bytes));
    const auto sent = co_await connection_->write(std::move(parts));
    co_return sent.has_value();
}

port::Task<void> ClientConnection::serve() {
    // The session sends its startup messages first.
    wire::Response answer = co_await advance({});
    while (co_await send(std::move(answer.bytes))) {
        if (answer.next == wire::Next::kEnd || is_closing_) co_return;
        const bool needs_input = answer.next == wire::Next::kInput;
        if (needs_input && !co_await await_message(&answer)) co_return;
        if (core_.ports.clock.now() >= ends_) {
            co_return co_await end_because(
                {.sqlstate = sqlstate::kInvalidAuthorizationSpecification,
                 .message = "authentication has expired: connect again"});
        }
        answer = co_await (needs_input ? hand_off_or_advance(take_messages()) : advance({}));
    }
}

port::Task<void> ClientConnection::end_because(wire::Error error) {
    wire::Output output;
    write_report(output, wire::Severity::kFatal, error);
    (void)co_await send(output.take());
}

}  // namespace dlog::postgres
