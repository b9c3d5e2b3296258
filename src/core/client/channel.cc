#include "client/channel.h"

#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "port/clock.h"
#include "port/spawn.h"

namespace dlog::client {

namespace {

constexpr std::size_t kLengthBytes = 4;
/// The first bytes of a TLS alert (RFC 8446 §5.1). As a frame length they would exceed 256 MiB.
constexpr std::uint8_t kTlsAlert = 21;
constexpr std::uint8_t kTlsMajorVersion = 3;

/// A connection attempt that the caller may abandon. It then finishes in the background, and its
/// connection is dropped.
struct Connecting {
    bool is_done = false;
    port::NetResult<port::ConnectionPtr> result{unexpected(port::NetError::kTimedOut)};
    port::Notifier done;
};

void append(std::vector<port::OutPart>& parts, std::vector<port::OutPart> more) {
    parts.insert(parts.end(), std::make_move_iterator(more.begin()),
                 std::make_move_iterator(more.end()));
}

port::Task<void> connect_into(const port::Ports* ports, port::Endpoint endpoint,
                              std::shared_ptr<Connecting> connecting) {
    connecting->result = co_await ports->net.connect(std::move(endpoint));
    connecting->is_done = true;
    connecting->done.notify_all();
}

}  // namespace

port::Task<Result<std::shared_ptr<Channel>>> Channel::open(const port::Ports* ports,
                                                           port::Endpoint endpoint,
                                                           Instant deadline, Explain why_denied) {
    const std::string peer = endpoint.text();
    auto connecting = std::make_shared<Connecting>();
    ports->spawn.spawn(connect_into(ports, std::move(endpoint), connecting));
    while (!connecting->is_done) {
        if (!co_await connecting->done.wait_until(ports->clock, deadline)) break;
    }
    auto connection = std::exchange(connecting->result, unexpected(port::NetError::kTimedOut));
    if (!connection) {
        co_return unexpected(Error{
            .kind = ErrorKind::kUnreachable,
            .detail = peer + " (" + std::string(port::net_error_name(connection.error())) + ")"});
    }
    auto channel =
        std::make_shared<Channel>(*ports, *std::move(connection), peer, std::move(why_denied));
    ports->spawn.spawn(read_loop(channel));
    co_return channel;
}

Error Channel::error_of(port::NetError error) const {
    // TLS verification failed, and a retry would fail too.
    if (error == port::NetError::kDenied && why_denied_ != nullptr) {
        return {.kind = ErrorKind::kSignIn,
                .detail = "cannot establish TLS with " + peer_ + ": " + why_denied_()};
    }
    std::string detail = peer_ + " (" + std::string(port::net_error_name(error)) + ")";
    if (answers_ == 0 && why_denied_ == nullptr) {
        detail += "; this happens if the port speaks TLS";
    }
    // Kafka serves only ApiVersions to unauthenticated clients, and disconnects on other requests.
    if (answers_ == 1) detail += "; this happens if the broker requires authentication";
    return {.kind = ErrorKind::kDisconnected, .detail = std::move(detail)};
}

port::Task<Result<Buffer>> Channel::exchange(std::int32_t correlation_id,
                                             std::vector<port::OutPart> frame, Instant deadline,
                                             bool is_first) {
    const std::shared_ptr<Channel> self = shared_from_this();
    if (is_closed_) co_return unexpected(closed_by_);
    auto pending = std::make_shared<Pending>();
    pending->correlation_id = correlation_id;
    if (is_first) {
        pending_.push_back(pending);
        append(unsent_, std::move(frame));
        start_writing();
    } else {
        enqueue(std::move(frame), pending);
    }
    while (!pending->is_done) {
        const bool in_time = co_await pending->done.wait_until(ports_.clock, deadline);
        if (!in_time && !pending->is_done) {
            close({.kind = ErrorKind::kTimedOut, .detail = peer_});
            DLOG_ASSERT(pending->is_done);
        }
    }
    co_return std::move(pending->result);
}

port::Task<Result<void>> Channel::send(std::vector<port::OutPart> frame) {
    const std::shared_ptr<Channel> self = shared_from_this();
    if (is_closed_) co_return unexpected(closed_by_);
    const std::uint64_t number = enqueued_frames_ + 1;
    enqueue(std::move(frame), nullptr);
    while (sent_frames_ < number) {
        if (is_closed_) co_return unexpected(closed_by_);
        std::ignore = co_await sent_.wait();
    }
    co_return Result<void>();
}

/// `pending` receives the response. It is null for a frame that has no response.
void Channel::enqueue(std::vector<port::OutPart> frame, std::shared_ptr<Pending> pending) {
    ++enqueued_frames_;
    if (is_held_) ++held_frames_;
    if (pending != nullptr) (is_held_ ? held_pending_ : pending_).push_back(std::move(pending));
    append(is_held_ ? held_ : unsent_, std::move(frame));
    if (!is_held_) start_writing();
}

void Channel::hold() {
    DLOG_ASSERT(!is_held_);
    is_held_ = true;
}

void Channel::release() {
    DLOG_ASSERT(is_held_);
    is_held_ = false;
    held_frames_ = 0;
    for (auto& pending : std::exchange(held_pending_, {})) pending_.push_back(std::move(pending));
    append(unsent_, std::exchange(held_, {}));
    start_writing();
}

void Channel::start_writing() {
    if (is_writing_ || unsent_.empty()) return;
    is_writing_ = true;
    ports_.spawn.spawn(write_loop(shared_from_this()));
}

/// Frames queued during a write are sent together in the next write.
port::Task<void> Channel::write_loop(std::shared_ptr<Channel> self) {
    while (!self->unsent_.empty() && !self->is_closed_) {
        const std::uint64_t covered = self->enqueued_frames_ - self->held_frames_;
        auto parts = std::exchange(self->unsent_, {});
        const auto written = co_await self->connection_->write(std::move(parts));
        if (!written) {
            self->close(self->error_of(written.error()));
            break;
        }
        self->sent_frames_ = covered;
        self->sent_.notify_all();
    }
    self->is_writing_ = false;
}

port::ConnectionPtr Channel::take_stream() {
    DLOG_ASSERT(is_leaving_ && pending_.empty() && !is_closed_);
    is_closed_ = true;
    closed_by_ = {.kind = ErrorKind::kClosed, .detail = peer_};
    return std::move(connection_);
}

port::Task<void> Channel::read_loop(std::shared_ptr<Channel> self) {
    while (!self->is_closed_ && !(self->is_leaving_ && self->pending_.empty())) {
        auto frame = co_await self->read_frame();
        if (!frame) {
            self->close(std::move(frame).error());
        } else if (!self->deliver(*std::move(frame))) {
            self->close({.kind = ErrorKind::kBadResponse,
                         .detail = self->peer_ + " sent a response that matches no request"});
        }
    }
}

port::Task<Result<Buffer>> Channel::read_frame() {
    std::array<std::uint8_t, kLengthBytes> head;
    const auto is_there = co_await port::read_exactly(*connection_, head);
    if (!is_there) co_return unexpected(error_of(is_there.error()));
    if (!*is_there) co_return unexpected(error_of(port::NetError::kReset));
    const auto length = load_big_endian<std::int32_t>(head.data());
    if (head[0] == kTlsAlert && head[1] == kTlsMajorVersion) {
        co_return unexpected(
            Error{.kind = ErrorKind::kBadResponse,
                  .detail = peer_ + " requires TLS: set security.protocol to ssl or sasl_ssl"});
    }
    if (length < 4 || static_cast<std::size_t>(length) > kFrameBytesMax) {
        co_return unexpected(Error{.kind = ErrorKind::kBadResponse,
                                   .detail = peer_ + " sent a frame of " + std::to_string(length) +
                                             " bytes; is it a Kafka port?"});
    }
    Buffer frame = Buffer::allocate(static_cast<std::size_t>(length));
    const auto is_whole = co_await port::read_exactly(*connection_, frame.mutable_view());
    if (!is_whole) co_return unexpected(error_of(is_whole.error()));
    if (!*is_whole) co_return unexpected(error_of(port::NetError::kReset));
    co_return frame;
}

/// Brokers respond in request order, so the response belongs to the oldest request.
bool Channel::deliver(Buffer frame) {
    const auto correlation_id = load_big_endian<std::int32_t>(frame.data());
    if (pending_.empty() || pending_.front()->correlation_id != correlation_id) return false;
    ++answers_;
    const std::shared_ptr<Pending> pending = std::move(pending_.front());
    pending_.pop_front();
    pending->result = std::move(frame);
    pending->is_done = true;
    pending->done.notify_all();
    return true;
}

void Channel::close(Error why) {
    if (is_closed_) return;
    const std::shared_ptr<Channel> self = shared_from_this();
    is_closed_ = true;
    closed_by_ = std::move(why);
    connection_->close();
    auto pending = std::exchange(pending_, {});
    for (auto& held : std::exchange(held_pending_, {})) pending.push_back(std::move(held));
    for (const std::shared_ptr<Pending>& one : pending) {
        one->result = unexpected(closed_by_);
        one->is_done = true;
        one->done.notify_all();
    }
    sent_.notify_all();
}

}  // namespace dlog::client
