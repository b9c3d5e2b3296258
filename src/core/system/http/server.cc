#include "http/server.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "http/body_decoder.h"
#include "http/http2.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/proxied_connection.h"
#include "port/spawn.h"

namespace dlog::http {

namespace {

/// A pseudo status: the client has disconnected, so no response is sent.
constexpr StatusCode kGone = 0;
constexpr StatusCode kHeadTooLarge = 431;

/// A connection, and the clock for its write timeouts.
struct Line {
    port::Connection* connection;
    port::Clock* clock;
};

port::Task<bool> send_parts(Line line, std::vector<port::OutPart> parts) {
    const port::CloseAfter limit(*line.clock, *line.connection, Server::kIdleMax);
    const auto sent = co_await line.connection->write(std::move(parts));
    co_return sent.has_value();
}

port::Task<bool> send(Line line, std::string head, std::string body) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(head)));
    if (!body.empty()) parts.emplace_back(Buffer::copy_of(as_bytes(body)));
    co_return co_await send_parts(line, std::move(parts));
}

/// Returns false if the response was aborted.
port::Task<bool> send_stream(Line line, BodySource* source, bool in_chunks) {
    while (true) {
        auto piece = co_await source->next();
        if (!piece) {
            if (!in_chunks) co_return true;
            co_return co_await send(line, render_chunk(""), {});
        }
        if (piece->empty()) co_return false;
        std::vector<port::OutPart> parts;
        if (in_chunks) {
            parts.emplace_back(Buffer::copy_of(as_bytes(render_chunk_size(piece->size()))));
        }
        parts.emplace_back(*std::move(piece));
        if (in_chunks) parts.emplace_back(Buffer::copy_of(as_bytes("\r\n")));
        if (!co_await send_parts(line, std::move(parts))) co_return false;
    }
}

port::Task<bool> send_response(Line line, Response response, bool is_head_only, bool is_old,
                               bool keeps_alive) {
    Framing framing = Framing::kLength;
    if (response.stream != nullptr) framing = is_old ? Framing::kClose : Framing::kChunks;
    keeps_alive = keeps_alive && framing != Framing::kClose;
    std::string head = render_head(response, framing, keeps_alive);
    if (is_head_only) co_return co_await send(line, std::move(head), {}) && keeps_alive;
    const bool in_chunks = framing == Framing::kChunks;
    std::string body = std::move(response.body);
    if (in_chunks && !body.empty()) body = render_chunk(body);
    if (!co_await send(line, std::move(head), std::move(body))) co_return false;
    if (response.stream == nullptr) co_return keeps_alive;
    co_return co_await send_stream(line, response.stream.get(), in_chunks) && keeps_alive;
}

std::string host_of(const port::Connection& connection) {
    return connection.peer().substr(0, connection.peer().rfind(':'));
}

}  // namespace

port::Task<std::optional<Response>> Handler::reject(const RequestHead* head) {
    if (!head->is_from_browser()) co_return std::nullopt;
    co_return say(403, "Requests from browsers are not allowed. Use a client such as curl.");
}

void Server::serve(port::ConnectionPtr connection, std::unique_ptr<Handler> handler) {
    // Returning destroys the connection, which closes it.
    if (gate_.is_closed()) return;
    if (connections_.size() >= kConnectionsMax && !make_room_for(host_of(*connection))) return;
    ports_.spawn.spawn(serve_all(
        gate_.enter(), {.connection = std::move(connection), .handler = std::move(handler)}));
}

bool Server::make_room_for(const std::string& host) {
    const auto size_of = [](const auto& entry) { return entry.second.size(); };
    const auto largest = std::ranges::max_element(by_host_, {}, size_of);
    const auto own = by_host_.find(host);
    if (size_of(*largest) <= (own == by_host_.end() ? 0 : size_of(*own)) + 1) return false;
    port::Connection* const connection = *largest->second.begin();
    forget(connection);
    connection->close();
    return true;
}

void Server::forget(port::Connection* connection) {
    if (connections_.erase(connection) == 0) return;
    const auto own = by_host_.find(host_of(*connection));
    own->second.erase(connection);
    if (own->second.empty()) by_host_.erase(own);
}

void Server::close() {
    gate_.close();
    for (port::Connection* connection : std::vector(connections_.begin(), connections_.end())) {
        // Closing one connection may synchronously remove it and others from the set.
        if (connections_.contains(connection)) connection->close();
    }
}

port::Task<void> Server::drain() {
    DLOG_ASSERT(gate_.is_closed());
    while (gate_.held() > 0) std::ignore = co_await gate_.left().wait();
}

port::Task<void> Server::serve_all([[maybe_unused]] port::Gate::Hold hold, Client client) {
    connections_.insert(client.connection.get());
    by_host_[host_of(*client.connection)].insert(client.connection.get());
    Incoming incoming(*client.connection);
    client.incoming = &incoming;
    const bool is_http2 = co_await begins_http2(&client);
    if (is_http2) {
        co_await serve_http2(&ports_, client.connection.get(), &incoming, client.handler.get());
    }
    bool is_open = !is_http2 && co_await serve_one(&client);
    while (is_open && !gate_.is_closed() && co_await await_request(&client)) {
        is_open = co_await serve_one(&client);
    }
    forget(client.connection.get());
    client.connection->close();
    co_await incoming.finished();
}

port::Task<bool> Server::begins_http2(Client* client) {
    constexpr std::string_view kPrefaceStart = "PRI ";
    if (!client->handler->speaks_http2()) co_return false;
    const port::CloseAfter limit(ports_.clock, *client->connection, kTimeout);
    while (client->incoming->unread.size() < kPrefaceStart.size()) {
        if (!co_await client->incoming->more()) co_return false;
    }
    co_return client->incoming->unread.starts_with(kPrefaceStart);
}

port::Task<bool> Server::await_request(Client* client) {
    if (!client->incoming->unread.empty()) co_return true;
    const port::CloseAfter limit(ports_.clock, *client->connection, kIdleMax);
    co_return co_await client->incoming->more();
}

port::Task<std::expected<RequestHead, StatusCode>> Server::read_head(Client* client) {
    port::Connection* const connection = client->connection.get();
    const port::CloseAfter limit(ports_.clock, *connection, kTimeout);
    std::size_t end = client->incoming->unread.find("\r\n\r\n");
    while (end == std::string::npos) {
        if (client->incoming->unread.size() > kHeadBytesMax) co_return unexpected(kHeadTooLarge);
        if (!co_await client->incoming->more()) co_return unexpected(kGone);
        end = client->incoming->unread.find("\r\n\r\n");
    }
    if (end > kHeadBytesMax) co_return unexpected(kHeadTooLarge);
    const std::string_view text(client->incoming->unread);
    auto head = parse_request_head(text.substr(0, end + 4));
    client->incoming->unread.erase(0, end + 4);
    co_return head;
}

port::Task<std::expected<std::string, StatusCode>> Server::read_body(Client* client,
                                                                     const RequestHead* head) {
    port::Connection* const connection = client->connection.get();
    std::optional<port::CloseAfter> limit(std::in_place, ports_.clock, *connection, kTimeout);
    BodyDecoder decoder(*head, client->handler->body_bytes_max(*head));
    bool is_asked_for = !head->expects_continue;
    while (!decoder.is_done()) {
        const std::size_t mebibytes = decoder.body().size() >> 20;
        // Feed even empty input, so that an excessive length is rejected before the body arrives.
        DLOG_CO_TRY_ASSIGN(const std::size_t taken, decoder.feed(client->incoming->unread));
        client->incoming->unread.erase(0, taken);
        if (decoder.is_done()) break;
        if (decoder.body().size() >> 20 > mebibytes)
            limit.emplace(ports_.clock, *connection, kTimeout);
        if (!std::exchange(is_asked_for, true) &&
            !co_await send({connection, &ports_.clock}, "HTTP/1.1 100 Continue\r\n\r\n", {})) {
            co_return unexpected(kGone);
        }
        if (!co_await client->incoming->more()) co_return unexpected(kGone);
    }
    co_return std::move(decoder.body());
}

port::Task<bool> Server::serve_one(Client* client) {
    const Line line{client->connection.get(), &ports_.clock};
    auto head = co_await read_head(client);
    if (!head) {
        if (head.error() == kGone) co_return false;
        // Close the connection, because the start of the next request is unknown.
        (void)co_await send_response(line, rejection(head.error()), false, false, false);
        co_return false;
    }
    const bool is_old = head->is_old;
    const bool is_head_only = head->method == "HEAD";
    if (is_head_only) head->method = "GET";
    if (auto refused = co_await client->handler->reject(&*head)) {
        // An unread body would be mistaken for the next request.
        const bool has_body = head->is_chunked || head->body_bytes > 0;
        co_return co_await send_response(line, *std::move(refused), is_head_only, is_old,
                                         head->keeps_alive && !has_body && !gate_.is_closed());
    }
    auto body = co_await read_body(client, &*head);
    if (!body) {
        if (body.error() == kGone) co_return false;
        (void)co_await send_response(line, rejection(body.error()), false, false, false);
        co_return false;
    }
    const bool keeps_alive = head->keeps_alive;
    const auto gone = std::make_shared<port::StopSignal>();
    port::OnProxyAbort on_abort(*client->connection);
    if (on_abort.is_aborted()) co_return false;
    on_abort.call([gone] { gone->raise(); });
    client->incoming->watch(ports_.spawn, ports_.clock, gone);
    Response response = co_await client->handler->answer({.head = *std::move(head),
                                                          .body = *std::move(body),
                                                          .peer = client->connection->peer(),
                                                          .gone = gone});
    const bool is_open = co_await send_response(line, std::move(response), is_head_only, is_old,
                                                keeps_alive && !gate_.is_closed());
    client->incoming->stop_watching();
    co_return is_open;
}

}  // namespace dlog::http
