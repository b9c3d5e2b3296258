#include "http/client.h"

#include <algorithm>
#include <charconv>

#include "base/assert.h"
#include "base/result.h"
#include "http/request_head.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::http {

using port::NetError;
using port::NetResult;
using port::Task;

namespace {

constexpr std::size_t kHeadBytesMax = 64 << 10;
/// Each piece has its own timeout, so a slow connection is not mistaken for a dead one.
constexpr std::size_t kPieceBytes = 256 << 10;
constexpr std::string_view kTooLong = "the response is too large";

/// A connection attempt cannot be cancelled. An abandoned one keeps running, so it owns its state.
struct Connecting {
    std::shared_ptr<port::Net> net;
    std::optional<NetResult<port::ConnectionPtr>> result;
    port::Notifier ended;
};

/// Wakes the caller that waits for a connection when its stop signal is raised.
struct WakeAtStop final : port::Notifier::Listener {
    explicit WakeAtStop(port::Notifier& notifier) : waiters(notifier) {}
    void notified() override { waiters.notify_all(); }
    port::Notifier& waiters;
};

bool is_stopped(const Call& call) {
    return call.stopping != nullptr && call.stopping->is_raised();
}

Task<void> run_connecting(std::shared_ptr<Connecting> attempt, port::Net* net,
                          port::Endpoint endpoint) {
    attempt->result = co_await net->connect(std::move(endpoint));
    attempt->ended.notify_all();
}

/// Only a timeout or the stop signal closes a connection while it is in use.
CallFailure failure_of(NetError error) {
    if (error == NetError::kClosed) error = NetError::kTimedOut;
    return {.error = error, .text = std::string(port::net_error_name(error))};
}

std::string error_prefix(const Call& call) {
    return "http://" + call.endpoint.text() + call.target + ": ";
}

Buffer head_of(const Call& call) {
    std::string head = call.method + ' ' + call.target + " HTTP/1.1\r\n";
    for (const auto& [name, value] : call.headers) {
        DLOG_ASSERT(value.find_first_of("\r\n") == std::string::npos, name);
        head.append(name).append(": ").append(value).append("\r\n");
    }
    if (call.method == "PUT" || call.method == "POST") {
        head += "content-length: " + std::to_string(call.body.size()) + "\r\n";
    }
    return Buffer::copy_of(as_bytes(head + "\r\n"));
}

Task<NetResult<void>> write_call(port::Clock* clock, port::Connection* connection,
                                 const Call* call) {
    std::size_t at = 0;
    do {
        std::vector<port::OutPart> parts;
        if (at == 0) parts.emplace_back(head_of(*call));
        const std::size_t count = std::min(kPieceBytes, call->body.size() - at);
        if (count > 0) parts.emplace_back(call->body.slice(at, count));
        at += count;
        const port::CloseAfter limit(*clock, *connection, Client::kSilenceMax);
        DLOG_CO_TRY(co_await connection->write(std::move(parts)));
    } while (at < call->body.size());
    co_return {};
}

Task<std::expected<void, CallFailure>> read_reply(port::Clock* clock, port::Connection* connection,
                                                  ReplyReader* reader) {
    Buffer piece = Buffer::allocate(kPieceBytes);
    while (!reader->is_done()) {
        const port::CloseAfter limit(*clock, *connection, Client::kSilenceMax);
        const auto count = co_await connection->read(piece.mutable_view());
        if (!count) co_return unexpected(failure_of(count.error()));
        auto fed = reader->feed(as_text(piece.view().first(*count)));
        if (!fed) co_return unexpected(CallFailure{.text = std::move(fed).error()});
    }
    co_return {};
}

}  // namespace

std::string_view Reply::header(std::string_view name) const {
    const auto found = std::ranges::find(headers, name, &Fields::value_type::first);
    return found == headers.end() ? std::string_view() : found->second;
}

std::expected<void, std::string> ReplyReader::feed(std::string_view bytes) {
    DLOG_ASSERT(!is_done_);
    if (bytes.empty()) {
        is_done_ = reply_.status != 0 && !body_;
        if (!is_done_) return unexpected("the connection closed before the response ended");
        return {};
    }
    if (reply_.status != 0) return feed_body(bytes);
    unread_ += bytes;
    while (reply_.status == 0) {
        const std::size_t end = unread_.find("\r\n\r\n");
        if (head_bytes_ + std::min(end, unread_.size()) > kHeadBytesMax) {
            return unexpected("the response headers are too large");
        }
        if (end == std::string::npos) return {};
        DLOG_TRY(read_head(unread_.substr(0, end + 4)));
        head_bytes_ += end + 4;
        unread_.erase(0, end + 4);
    }
    return feed_body(std::exchange(unread_, {}));
}

std::expected<void, std::string> ReplyReader::read_head(const std::string& head) {
    if (!head.starts_with("HTTP/1.")) return unexpected("the server does not speak HTTP");
    const std::string_view line = std::string_view(head).substr(0, head.find("\r\n"));
    const std::string_view rest = line.substr(std::min(line.find(' '), line.size() - 1) + 1);
    int status = 0;
    const char* const reason = std::from_chars(rest.begin(), rest.end(), status).ptr;
    if (status < 100 || status > 599) return unexpected("the response has no valid status code");
    if (status < 200) return {};  // RFC 9110 §15.2: the final response follows.
    // After the first line, a response has the same grammar as a request (RFC 9112 §2.1).
    auto fields = parse_request_head("GET / " + head.substr(0, head.find(' ')) +
                                     head.substr(head.find("\r\n")));
    if (!fields) return unexpected("the response headers are invalid");
    const bool is_empty = is_for_head_ || status == 204 || status == 304;
    if (is_empty) {
        body_.emplace(RequestHead(), 0);
    } else if (fields->is_chunked || fields->header("content-length") != nullptr) {
        body_.emplace(*fields, body_bytes_max_);
    }
    keeps_alive_ = fields->keeps_alive && body_;
    reply_.status = status;
    reply_.reason.assign(reason, rest.end());
    reply_.headers = std::move(fields->headers);
    return {};
}

std::expected<void, std::string> ReplyReader::feed_body(std::string_view bytes) {
    if (!body_) {
        if (bytes.size() > body_bytes_max_ - reply_.body.size()) {
            return unexpected(std::string(kTooLong));
        }
        reply_.body += bytes;
        return {};
    }
    const auto taken = body_->feed(bytes);
    if (!taken) {
        return unexpected(
            std::string(taken.error() == 413 ? kTooLong : "malformed response chunk"));
    }
    is_done_ = body_->is_done();
    // The next call would mistake the extra bytes for its own response.
    if (*taken < bytes.size()) keeps_alive_ = false;
    return {};
}

Reply ReplyReader::take() {
    DLOG_ASSERT(is_done_);
    if (body_) reply_.body = std::move(body_->body());
    return std::move(reply_);
}

Task<NetResult<port::ConnectionPtr>> Client::connect(const Call* call) {
    if (is_stopped(*call)) co_return unexpected(NetError::kClosed);
    const Instant now = ports_.clock.now();
    std::erase_if(idle_, [&](const Idle& idle) {
        return now - idle.since > kIdleMax || idle.endpoint != call->endpoint;
    });
    if (!idle_.empty()) {
        port::ConnectionPtr connection = std::move(idle_.back().connection);
        idle_.pop_back();
        co_return connection;
    }
    const auto attempt = std::make_shared<Connecting>();
    attempt->net = net_;
    ports_.spawn.spawn(run_connecting(attempt, net_ ? net_.get() : &ports_.net, call->endpoint));
    WakeAtStop wake(attempt->ended);
    if (call->stopping != nullptr) call->stopping->add(wake);
    const Instant deadline = now + call->timeout.value_or(kConnectMax);
    if (!attempt->result) (void)co_await attempt->ended.wait_until(ports_.clock, deadline);
    if (!attempt->result || is_stopped(*call)) co_return unexpected(NetError::kTimedOut);
    co_return *std::move(attempt->result);
}

Task<std::expected<Reply, CallFailure>> Client::send(Call call) {
    const Instant start = ports_.clock.now();
    auto connected = co_await connect(&call);
    if (!connected) co_return unexpected(failure_of(connected.error()));
    port::ConnectionPtr connection = *std::move(connected);
    std::optional<port::CloseAfter> limit;
    if (call.timeout)
        limit.emplace(ports_.clock, *connection, start + *call.timeout - ports_.clock.now());
    std::optional<port::CloseAtStop> close;
    if (call.stopping != nullptr) close.emplace(*call.stopping, *connection);
    const auto written = co_await write_call(&ports_.clock, connection.get(), &call);
    if (!written && written.error() != NetError::kReset) {
        co_return unexpected(failure_of(written.error()));
    }
    // A server may reject a request and close before it has read the whole body (RFC 9112 §9.5).
    ReplyReader reader(call.method == "HEAD" || call.skips_body, call.reply_bytes_max);
    if (auto read = co_await read_reply(&ports_.clock, connection.get(), &reader); !read) {
        idle_.clear();  // The idle connections are probably broken too.
        co_return unexpected(std::move(read).error());
    }
    if (written && reader.keeps_alive() && !call.skips_body) {
        idle_.push_back({std::move(call.endpoint), std::move(connection), ports_.clock.now()});
    }
    co_return reader.take();
}

Call single_call(std::string method, const Url& url, Duration timeout) {
    std::string host = url.endpoint.text();
    if (url.endpoint.port == (url.is_secure ? 443 : 80)) host.erase(host.rfind(':'));
    return {.endpoint = url.endpoint,
            .method = std::move(method),
            .target = url.path,
            .headers = {{"Host", host}, {"User-Agent", "dlog"}, {"Connection", "close"}},
            .reply_bytes_max = 8 << 20,
            .timeout = timeout};
}

Task<std::expected<Reply, std::string>> fetch(port::Ports ports, std::shared_ptr<port::Net> net,
                                              Call call) {
    const std::string prefix = error_prefix(call);
    Client client(ports, std::move(net));
    auto reply = co_await client.send(std::move(call));
    if (!reply) co_return unexpected(prefix + reply.error().text);
    co_return *std::move(reply);
}

Task<std::expected<std::string, std::string>> get_body(port::Ports ports,
                                                       std::shared_ptr<port::Net> net, Url url,
                                                       Duration timeout) {
    constexpr std::size_t kReasonMax = 300;
    const Call call = single_call("GET", url, timeout);
    DLOG_CO_TRY_ASSIGN(Reply reply, co_await fetch(ports, std::move(net), call));
    if (reply.status == 200) co_return std::move(reply.body);
    const std::string first = reply.body.substr(0, std::min(reply.body.find('\n'), kReasonMax));
    co_return unexpected(error_prefix(call) + "status " + std::to_string(reply.status) +
                         reply.reason + (first.empty() ? "" : ": " + first));
}

}  // namespace dlog::http
