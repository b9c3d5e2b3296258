#include "http/http2.h"

#include <nghttp2/nghttp2.h>

#include <charconv>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "http/grpc.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"

namespace dlog::http {

namespace {

/// The overhead counted for each header field, beyond its name and value (RFC 9113 §6.5.2).
constexpr std::size_t kFieldBytes = 32;
/// The connection window can be large because the stream windows already limit incoming data.
constexpr std::int32_t kConnectionWindowBytes = 16 << 20;
constexpr std::size_t kWriteBytes = 64 << 10;

/// One request and its response.
struct Stream {
    std::int32_t id = 0;
    RequestHead head = {};
    std::string target = {};
    std::size_t head_bytes = 0;
    std::string body = {};
    /// Starts at the size of the stream's flow-control window.
    std::size_t body_bytes_max = NGHTTP2_INITIAL_WINDOW_SIZE;

    bool has_head = false;
    bool has_ended = false;  ///< The client has sent the whole request.
    bool is_too_large = false;
    bool is_closed = false;  ///< nghttp2 has discarded the stream.
    std::shared_ptr<port::StopSignal> gone = std::make_shared<port::StopSignal>();

    Frames answer = {};
    std::size_t sent_bytes = 0;

    // The conditions that the stream's handler waits for.
    [[nodiscard]] bool shows_size() const {
        return has_ended || (has_head && (!is_grpc(head) || body.size() >= kGrpcPrefixBytes));
    }
    [[nodiscard]] bool has_body() const { return has_ended || is_too_large; }
    [[nodiscard]] bool is_done() const { return is_closed; }
};

/// Completes the request head, as `parse_request_head` does for HTTP/1.1. nghttp2 has already
/// validated the fields.
std::optional<StatusCode> finish_head(Stream& stream) {
    if (stream.head_bytes > Server::kHeadBytesMax) return 431;
    RequestHead& head = stream.head;
    if (const auto parsed = parse_target(stream.target, head); !parsed) return parsed.error();
    const std::string* const length = head.header("content-length");
    if (stream.has_ended) {
        head.body_bytes = stream.body.size();
    } else if (is_grpc(head)) {
        head.body_bytes = grpc_size(stream.body);
    } else if (length != nullptr) {
        std::from_chars(length->data(), length->data() + length->size(), head.body_bytes);
    } else {
        head.is_chunked = true;
    }
    return std::nullopt;
}

Frames frames_of(Response response) {
    Frames frames{.headers = {{":status", std::to_string(response.status)},
                              {"content-type", std::move(response.content_type)}},
                  .body = std::move(response.body)};
    for (auto& [name, value] : response.headers) {
        frames.headers.emplace_back(lower_ascii(name), std::move(value));
    }
    return frames;
}

/// The result points into `fields`.
std::vector<nghttp2_nv> pairs_of(Frames::Fields& fields) {
    std::vector<nghttp2_nv> pairs;
    for (auto& [name, value] : fields) {
        pairs.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                         reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(),
                         NGHTTP2_NV_FLAG_NONE});
    }
    return pairs;
}

/// One coroutine reads, one writes, and one serves each stream. The nghttp2 callbacks only update
/// stream state. Coroutines are woken after nghttp2 returns, so it is never reentered.
class Session {
  public:
    Session(const port::Ports& ports, port::Connection& connection, Handler& handler);
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;
    ~Session() { nghttp2_session_del(session_); }

    [[nodiscard]] port::Task<void> read_all(Incoming* incoming);

  private:
    using StreamPtr = std::shared_ptr<Stream>;

    static Session& self_of(void* data) { return *static_cast<Session*>(data); }
    static int begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* data);
    static int take_header(nghttp2_session*, const nghttp2_frame* frame, nghttp2_rcbuf* name,
                           nghttp2_rcbuf* value, std::uint8_t flags, void* data);
    static int take_data(nghttp2_session* session, std::uint8_t flags, std::int32_t id,
                         const std::uint8_t* bytes, std::size_t size, void* data);
    static int end_frame(nghttp2_session*, const nghttp2_frame* frame, void* data);
    static int sent_frame(nghttp2_session* session, const nghttp2_frame* frame, void* data);
    static int close_stream(nghttp2_session*, std::int32_t id, std::uint32_t error, void* data);

    /// Returns null if the stream is closed or was rejected.
    [[nodiscard]] Stream* find(std::int32_t id) const;
    /// Starts, cancels and wakes coroutines for the changes that the nghttp2 callbacks recorded.
    void tell();
    void end();
    port::Task<void> write_all(port::Gate::Hold hold);
    /// Returns the next outgoing frames, or nullopt if the session has failed.
    [[nodiscard]] std::optional<std::string> take_output();
    port::Task<void> serve(port::Gate::Hold hold, StreamPtr stream);
    /// Returns nullopt if the stream has closed, so that no response is needed.
    [[nodiscard]] port::Task<std::optional<Response>> answer(Stream* stream);
    /// Returns false if the stream has closed. A timeout closes the whole connection.
    [[nodiscard]] port::Task<bool> await(Stream* stream, bool (Stream::*is_reached)() const);
    void submit(Stream& stream);

    const port::Ports& ports_;
    port::Connection& connection_;
    Handler& handler_;
    nghttp2_session* session_ = nullptr;
    std::map<std::int32_t, StreamPtr> streams_;
    std::vector<StreamPtr> begun_;   ///< since the last `tell`
    std::vector<StreamPtr> closed_;  ///< since the last `tell`
    std::uint32_t served_count_ = 0;
    /// Serializes admission, so that the handler verifies a password only once per connection.
    bool is_admitting_ = false;
    bool has_ended_ = false;
    Instant idle_until_;
    port::Notifier changed_;
    port::Gate work_;
};

// NOLINTNEXTLINE(readability-function-size): nghttp2 prescribes the seven parameters.
ssize_t give_data(nghttp2_session* session, std::int32_t id, std::uint8_t* into, std::size_t room,
                  std::uint32_t* flags, nghttp2_data_source* source, void* /*data*/) {
    Stream& stream = *static_cast<Stream*>(source->ptr);
    const std::size_t size =
        stream.answer.body.copy(reinterpret_cast<char*>(into), room, stream.sent_bytes);
    stream.sent_bytes += size;
    if (stream.sent_bytes < stream.answer.body.size()) return static_cast<ssize_t>(size);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!stream.answer.trailers.empty()) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        const std::vector<nghttp2_nv> trailers = pairs_of(stream.answer.trailers);
        nghttp2_submit_trailer(session, id, trailers.data(), trailers.size());
    }
    return static_cast<ssize_t>(size);
}

Session::Session(const port::Ports& ports, port::Connection& connection, Handler& handler)
    : ports_(ports),
      connection_(connection),
      handler_(handler),
      idle_until_(ports.clock.now() + kHttp2IdleMax) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    const bool have_memory =
        nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0;
    DLOG_ASSERT(have_memory);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, begin_headers);
    nghttp2_session_callbacks_set_on_header_callback2(callbacks, take_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, end_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, sent_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, close_stream);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    const int made = nghttp2_session_server_new2(&session_, callbacks, this, options);
    DLOG_ASSERT(made == 0, made);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(options);
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreamsMax},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, Server::kHeadBytesMax}};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
}

Stream* Session::find(std::int32_t id) const {
    const auto found = streams_.find(id);
    return found == streams_.end() ? nullptr : found->second.get();
}

int Session::begin_headers(nghttp2_session* session, const nghttp2_frame* frame, void* data) {
    Session& self = self_of(data);
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    const std::int32_t id = frame->hd.stream_id;
    // nghttp2 does not count cancelled streams, whose handlers may still run (CVE-2023-44487).
    if (self.served_count_ >= kStreamsMax) {
        nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
        return 0;
    }
    ++self.served_count_;
    self.begun_.push_back(self.streams_[id] = std::make_shared<Stream>(Stream{.id = id}));
    return 0;
}

int Session::take_header(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                         nghttp2_rcbuf* name_buffer, nghttp2_rcbuf* value_buffer,
                         std::uint8_t /*flags*/, void* data) {
    const auto text_of = [](nghttp2_rcbuf* buffer) {
        const nghttp2_vec bytes = nghttp2_rcbuf_get_buf(buffer);
        return as_text({bytes.base, bytes.len});
    };
    Stream* const stream = self_of(data).find(frame->hd.stream_id);
    if (stream == nullptr || stream->has_head) return 0;
    const std::string_view name = text_of(name_buffer);
    const std::string_view value = text_of(value_buffer);
    stream->head_bytes += name.size() + value.size() + kFieldBytes;
    if (stream->head_bytes > Server::kHeadBytesMax) return 0;
    if (name == ":method") stream->head.method = value;
    if (name == ":path") stream->target = value;
    // :authority is not copied to `host`, which is checked to block cross-site pages. Browsers
    // never get here: they use HTTP/2 only over TLS, where the node selects HTTP/1.1 for them.
    if (!name.starts_with(':')) stream->head.headers.emplace_back(name, value);
    return 0;
}

int Session::take_data(nghttp2_session* session, std::uint8_t /*flags*/, std::int32_t id,
                       const std::uint8_t* bytes, std::size_t size, void* data) {
    nghttp2_session_consume_connection(session, size);
    Stream* const stream = self_of(data).find(id);
    if (stream == nullptr) return 0;
    stream->is_too_large |= stream->body.size() + size > stream->body_bytes_max;
    if (!stream->is_too_large) stream->body += as_text({bytes, size});
    return 0;
}

int Session::end_frame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* data) {
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    Stream* const stream = self_of(data).find(frame->hd.stream_id);
    if (stream == nullptr) return 0;
    stream->has_head = true;
    stream->has_ended |= (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    return 0;
}

/// After an early response, the client need not send the rest of its request (RFC 9113 §8.1).
int Session::sent_frame(nghttp2_session* session, const nghttp2_frame* frame, void* data) {
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    const Stream* const stream = self_of(data).find(frame->hd.stream_id);
    const bool is_last = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (is_last && stream != nullptr && !stream->has_ended) {
        nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream->id, NGHTTP2_NO_ERROR);
    }
    return 0;
}

int Session::close_stream(nghttp2_session* /*session*/, std::int32_t id, std::uint32_t /*error*/,
                          void* data) {
    Session& self = self_of(data);
    auto entry = self.streams_.extract(id);
    if (entry.empty()) return 0;
    entry.mapped()->is_closed = true;
    self.closed_.push_back(std::move(entry.mapped()));
    return 0;
}

void Session::tell() {
    for (StreamPtr& stream : std::exchange(begun_, {})) {
        ports_.spawn.spawn(serve(work_.enter(), std::move(stream)));
    }
    for (const StreamPtr& stream : std::exchange(closed_, {})) stream->gone->raise();
    changed_.notify_all();
}

void Session::end() {
    if (std::exchange(has_ended_, true)) return;
    for (auto& [id, stream] : std::exchange(streams_, {})) {
        stream->is_closed = true;
        closed_.push_back(std::move(stream));
    }
    connection_.close();
    tell();
}

port::Task<void> Session::read_all(Incoming* incoming) {
    ports_.spawn.spawn(write_all(work_.enter()));
    while (!has_ended_) {
        const ByteView bytes = as_bytes(incoming->unread);
        if (nghttp2_session_mem_recv(session_, bytes.data(), bytes.size()) < 0) break;
        incoming->unread.clear();
        tell();
        // Backpressure: stop reading while the client does not read the queued frames.
        while (!has_ended_ && nghttp2_session_get_outbound_queue_size(session_) > 8 * kStreamsMax) {
            (void)co_await changed_.wait();
        }
        if (has_ended_ || !co_await incoming->more()) break;
    }
    end();
    while (work_.held() > 0) (void)co_await work_.left().wait();
}

std::optional<std::string> Session::take_output() {
    std::string output;
    while (output.size() < kWriteBytes) {
        const std::uint8_t* bytes = nullptr;
        const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
        if (size < 0) return std::nullopt;
        if (size == 0) break;
        output += as_text({bytes, static_cast<std::size_t>(size)});
    }
    return output;
}

port::Task<void> Session::write_all([[maybe_unused]] port::Gate::Hold hold) {
    while (!has_ended_) {
        const bool is_idle = served_count_ == 0;
        if (is_idle && ports_.clock.now() >= idle_until_) {
            nghttp2_session_terminate_session(session_, NGHTTP2_NO_ERROR);
        }
        const std::optional<std::string> output = take_output();
        if (!output) break;
        if (output->empty() && closed_.empty()) {
            if (nghttp2_session_want_read(session_) == 0) break;
            (void)co_await changed_.wait_until(ports_.clock, is_idle ? idle_until_ : kNever);
            continue;
        }
        // Notify before writing, so that the stream's slot is free when the client gets the
        // response.
        tell();
        if (has_ended_ || output->empty()) continue;
        const port::CloseAfter limit(ports_.clock, connection_, Server::kTimeout);
        std::vector<port::OutPart> parts;
        parts.emplace_back(Buffer::copy_of(as_bytes(*output)));
        if (!co_await connection_.write(std::move(parts))) break;
    }
    end();
}

port::Task<bool> Session::await(Stream* stream, bool (Stream::*is_reached)() const) {
    const Instant deadline = ports_.clock.now() + Server::kTimeout;
    while (!stream->is_closed && !(stream->*is_reached)()) {
        if (!co_await changed_.wait_until(ports_.clock, deadline)) end();
    }
    co_return !stream->is_closed;
}

port::Task<std::optional<Response>> Session::answer(Stream* stream) {
    if (!co_await await(stream, &Stream::shows_size)) co_return std::nullopt;
    if (const auto status = finish_head(*stream)) co_return rejection(*status);
    while (is_admitting_ && !stream->is_closed) (void)co_await changed_.wait();
    if (stream->is_closed) co_return std::nullopt;
    const std::unique_ptr<Handler> handler = handler_.for_stream();
    is_admitting_ = true;
    std::optional<Response> refused = co_await handler->reject(&stream->head);
    is_admitting_ = false;
    changed_.notify_all();
    if (refused || stream->is_closed) co_return refused;
    const std::size_t most = handler->body_bytes_max(stream->head);
    DLOG_ASSERT(most < (1U << 30), most);
    if (stream->head.body_bytes > most) co_return rejection(413);
    // Limit the body to its declared size, because the handler has reserved only that much memory.
    stream->body_bytes_max = stream->head.is_chunked ? most : stream->head.body_bytes;
    if (!stream->has_ended) {
        nghttp2_submit_window_update(session_, NGHTTP2_FLAG_NONE, stream->id,
                                     static_cast<std::int32_t>(stream->body_bytes_max));
        changed_.notify_all();
    }
    if (!co_await await(stream, &Stream::has_body)) co_return std::nullopt;
    if (stream->is_too_large || stream->body.size() > stream->body_bytes_max)
        co_return rejection(413);
    co_return co_await handler->answer({.head = stream->head,
                                        .body = std::move(stream->body),
                                        .peer = connection_.peer(),
                                        .gone = stream->gone});
}

void Session::submit(Stream& stream) {
    const std::vector<nghttp2_nv> headers = pairs_of(stream.answer.headers);
    const nghttp2_data_provider body{.source = {.ptr = &stream}, .read_callback = give_data};
    nghttp2_submit_response(session_, stream.id, headers.data(), headers.size(),
                            stream.answer.body.empty() ? nullptr : &body);
    changed_.notify_all();
}

port::Task<void> Session::serve([[maybe_unused]] port::Gate::Hold hold, StreamPtr stream) {
    std::optional<Response> response = co_await answer(stream.get());
    if (response && !stream->is_closed) {
        DLOG_ASSERT(response->stream == nullptr, stream->target);
        stream->answer = is_grpc(stream->head) ? grpc_frames(*std::move(response))
                                               : frames_of(*std::move(response));
        submit(*stream);
        (void)co_await await(stream.get(), &Stream::is_done);
    }
    DLOG_ASSERT(stream->is_closed && served_count_ > 0, served_count_);
    idle_until_ = ports_.clock.now() + kHttp2IdleMax;
    if (--served_count_ == 0) changed_.notify_all();
}

}  // namespace

port::Task<void> serve_http2(const port::Ports* ports, port::Connection* connection,
                             Incoming* incoming, Handler* handler) {
    Session session(*ports, *connection, *handler);
    co_await session.read_all(incoming);
}

}  // namespace dlog::http
