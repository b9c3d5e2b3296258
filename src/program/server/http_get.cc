#include "server/http_get.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::server {

namespace {

constexpr std::size_t kChunkBytes = 32 << 10;

port::Task<port::NetResult<std::string>> exchange(port::Connection& connection,
                                                  std::string request) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(request)));
    DLOG_CO_TRY(co_await connection.write(std::move(parts)));
    std::string response;
    std::vector<std::uint8_t> chunk(kChunkBytes);
    while (response.size() <= kHttpBytesMax) {
        DLOG_CO_TRY_ASSIGN(const std::size_t count, co_await connection.read(chunk));
        if (count == 0) break;
        response.append(reinterpret_cast<const char*>(chunk.data()), count);
    }
    co_return response;
}

using HttpResult = std::expected<HttpAnswer, std::string>;

/// A question that may be given up: it ends by itself later.
struct Asking {
    std::optional<HttpResult> answer;
    port::Notifier done;
};

/// HTTP/1.0: the answer ends with the connection, and is in one piece.
std::string text_of(const HttpQuestion& question) {
    std::string text = question.method + " " + question.path +
                       " HTTP/1.0\r\nHost: " + question.endpoint.text() + "\r\n";
    if (question.method != "GET") {
        text += "Content-Type: text/plain; charset=utf-8\r\nContent-Length: " +
                std::to_string(question.body.size()) + "\r\n";
    }
    return text + "\r\n" + question.body;
}

port::Task<HttpResult> send_http_request(const port::Ports* ports, const HttpQuestion* question,
                                         Duration timeout) {
    auto connection = co_await ports->net.connect(question->endpoint);
    if (!connection) {
        co_return unexpected(std::string(port::net_error_name(connection.error())));
    }
    const port::CloseAfter limit(ports->clock, **connection, timeout);
    auto response = co_await exchange(**connection, text_of(*question));
    if (!response) co_return unexpected(std::string(port::net_error_name(response.error())));
    co_return http::parse_answer(*std::move(response));
}

port::Task<void> run_http_request(const port::Ports* ports, HttpQuestion question, Duration timeout,
                                  std::shared_ptr<Asking> asking,
                                  std::shared_ptr<const void> /*owner*/) {
    asking->answer = co_await send_http_request(ports, &question, timeout);
    asking->done.notify_all();
}

/// The body of a 200 answer. For another status, the error has the body's first line.
std::expected<std::string, std::string> body_of(HttpAnswer answer) {
    if (answer.status == 200) return std::move(answer.body);
    constexpr std::size_t kReasonMost = 300;
    const std::string first = answer.body.substr(0, std::min(answer.body.find('\n'), kReasonMost));
    return unexpected("answered " + std::to_string(answer.status) + answer.reason +
                      (first.empty() ? "" : ": " + first));
}

}  // namespace

port::Task<HttpResult> http_ask(const port::Ports* ports, HttpQuestion question, Duration timeout,
                                std::shared_ptr<const void> owner) {
    const std::string place = "http://" + question.endpoint.text() + question.path + ": ";
    const Instant deadline = ports->clock.now() + timeout;
    auto asking = std::make_shared<Asking>();
    ports->spawn.spawn(
        run_http_request(ports, std::move(question), timeout, asking, std::move(owner)));
    while (!asking->answer) {
        if (co_await asking->done.wait_until(ports->clock, deadline)) continue;
        co_return unexpected(place + std::string(port::net_error_name(port::NetError::kTimedOut)));
    }
    if (!*asking->answer) co_return unexpected(place + asking->answer->error());
    co_return **std::move(asking->answer);
}

port::Task<std::expected<std::string, std::string>> http_get(const port::Ports* ports,
                                                             port::Endpoint endpoint,
                                                             std::string path, Duration timeout,
                                                             std::shared_ptr<const void> owner) {
    const std::string place = "http://" + endpoint.text() + path + ": ";
    DLOG_CO_TRY_ASSIGN(
        HttpAnswer answer,
        co_await http_ask(ports, {.endpoint = std::move(endpoint), .path = std::move(path)},
                          timeout, std::move(owner)));
    auto body = body_of(std::move(answer));
    if (!body) co_return unexpected(place + body.error());
    co_return *std::move(body);
}

std::expected<std::string, std::string> http_body(std::string response) {
    DLOG_TRY_ASSIGN(HttpAnswer answer, http::parse_answer(std::move(response)));
    return body_of(std::move(answer));
}

}  // namespace dlog::server
