#include "http/server.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "http/client.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "sim/world.h"

namespace dlog::http {
namespace {

/// Streams a countdown, and optionally aborts at the last piece.
class Countdown final : public BodySource {
  public:
    explicit Countdown(bool breaks_off) : breaks_off_(breaks_off) {}
    port::Task<std::optional<Buffer>> next() override {
        if (left_ > 0) co_return Buffer::copy_of(as_bytes(std::to_string(left_--)));
        if (breaks_off_) co_return Buffer();
        co_return std::nullopt;
    }

  private:
    const bool breaks_off_;
    int left_ = 3;
};

struct Pages {
    port::Task<Response> answer(Request request) {
        ++requests;
        const std::string& path = request.head.path;
        if (path == "/page" && request.head.method != "GET") co_return method_not_allowed("GET");
        if (path == "/page" || path == "/upload") co_return Response{.body = "hello\n"};
        if (path == "/echo") co_return Response{.body = std::move(request.body)};
        if (path == "/wait") {
            (void)co_await request.gone->pause_for(*clock, seconds(100));
            co_await port::sleep_for(*clock, milliseconds(1));
            has_missed_client = request.gone->is_raised();
        }
        if (path == "/count" || path == "/break") {
            Response response{.body = "from "};
            response.stream = std::make_unique<Countdown>(path == "/break");
            co_return response;
        }
        co_return rejection(404);
    }
    port::Clock* clock = nullptr;
    int requests = 0;
    bool has_missed_client = false;
};

struct Exchange {
    std::vector<std::string> pieces;  ///< sent one after another
    Duration pause = milliseconds(1);
    std::string answer;
    bool hangs_up = false;  ///< without reading
    bool is_done = false;
};

/// Handles one connection.
class TestHandler final : public Handler {
  public:
    explicit TestHandler(Pages& pages) : pages_(pages) {}
    port::Task<std::optional<Response>> reject(const RequestHead* head) override {
        if (head->path != "/closed") co_return co_await Handler::reject(head);
        co_return rejection(403);
    }
    port::Task<Response> answer(Request request) override {
        return pages_.answer(std::move(request));
    }
    std::size_t body_bytes_max(const RequestHead& head) const override {
        return head.path == "/echo" ? 10 : head.path == "/upload" ? 4 << 20 : 0;
    }

  private:
    Pages& pages_;
};

port::Task<void> accept_for([[maybe_unused]] port::Gate::Hold hold, Server& server, Pages& pages,
                            port::Listener& listener) {
    while (auto connection = co_await listener.accept()) {
        server.serve(*std::move(connection), std::make_unique<TestHandler>(pages));
    }
}

port::Task<void> serve_for(port::Ports& ports, Pages& pages, Duration span, bool& is_stopped) {
    Server server(ports);
    pages.clock = &ports.clock;
    const auto listener = co_await ports.net.listen({"web", 80});
    REQUIRE(listener.has_value());
    port::Gate accepting;
    ports.spawn.spawn(accept_for(accepting.enter(), server, pages, **listener));
    co_await port::sleep_for(ports.clock, span);
    (*listener)->close();
    server.close();
    co_await server.drain();
    while (accepting.held() > 0) co_await accepting.left().wait();
    is_stopped = true;
}

port::Task<void> ask(port::Ports& ports, Exchange& exchange) {
    co_await port::sleep_for(ports.clock, milliseconds(1));
    auto connection = co_await ports.net.connect({"web", 80});
    REQUIRE(connection.has_value());
    for (const std::string& piece : exchange.pieces) {
        std::vector<port::OutPart> parts;
        parts.emplace_back(Buffer::copy_of(as_bytes(piece)));
        if (!co_await (*connection)->write(std::move(parts))) break;
        co_await port::sleep_for(ports.clock, exchange.pause);
    }
    std::uint8_t chunk[256];
    while (!exchange.hangs_up) {
        const auto count = co_await (*connection)->read(chunk);
        if (!count || *count == 0) break;
        exchange.answer += as_text(ByteView(chunk, *count));
    }
    (*connection)->close();
    exchange.is_done = true;
}

/// Sends the pieces on one connection and returns the responses. `took` gets the elapsed time.
std::string answer_to(std::vector<std::string> pieces, Duration* took = nullptr,
                      Duration pause = milliseconds(1)) {
    Pages pages;
    Exchange exchange{.pieces = std::move(pieces), .pause = pause};
    bool is_stopped = false;
    sim::World world(1);
    sim::Host& web = world.add_host("web");
    sim::Host& client = world.add_host("client");
    web.ports().spawn.spawn(serve_for(web.ports(), pages, seconds(200), is_stopped));
    client.ports().spawn.spawn(ask(client.ports(), exchange));
    REQUIRE(world.run_until([&] { return exchange.is_done; }, seconds(300)));
    if (took != nullptr) *took = world.now() - Instant{0};
    REQUIRE(world.run_until([&] { return is_stopped; }, seconds(300)));
    return exchange.answer;
}

constexpr std::string_view kClose = "Connection: close\r\n\r\n";

std::string get(std::string_view path) {
    return "GET " + std::string(path) + " HTTP/1.1\r\n" + std::string(kClose);
}

TEST_CASE("a page is answered, also when its request comes in pieces") {
    const std::string answer =
        answer_to({"GET /page?x=1 HT", "TP/1.1\r\nHost: web\r", "\nConnection: close\r\n\r\n"});
    CHECK(answer.starts_with("HTTP/1.1 200 OK\r\n"));
    CHECK(answer.find("Content-Length: 6\r\n") != std::string::npos);
    CHECK(answer.ends_with("\r\n\r\nhello\n"));
}

TEST_CASE("requests of one connection are answered in their order, even if they come together") {
    const std::string echo = "POST /echo HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc";
    const std::string answer = answer_to({echo + "GET /page HTTP/1.1\r\n\r\n" + get("/other")});
    const std::size_t first = answer.find("\r\n\r\nabcHTTP/1.1 200 OK");
    const std::size_t second = answer.find("\r\n\r\nhello\nHTTP/1.1 404 ");
    CHECK(first != std::string::npos);
    CHECK(second != std::string::npos);
    CHECK(first < second);
}

TEST_CASE("a body may come in chunks, and after the client was told to go on") {
    const std::string answer =
        answer_to({"POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n"
                   "Expect: 100-continue\r\n" +
                       std::string(kClose),
                   "3\r\nabc\r\n", "2\r\nde\r\n0\r\n\r\n"});
    CHECK(answer.starts_with("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n"));
    CHECK(answer.ends_with("\r\n\r\nabcde"));
}

TEST_CASE("an answer of unknown length comes in chunks, or ends with an old client's connection") {
    CHECK(answer_to({get("/count")})
              .ends_with("\r\n\r\n5\r\nfrom \r\n1\r\n3\r\n1\r\n2\r\n1\r\n1\r\n0\r\n\r\n"));
    const std::string old = answer_to({"GET /count HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"});
    CHECK(old.find("Connection: close\r\n") != std::string::npos);
    CHECK(old.ends_with("\r\n\r\nfrom 321"));
}

TEST_CASE("an answer that breaks off has no last chunk, and its connection ends") {
    const std::string answer = answer_to({"GET /break HTTP/1.1\r\n\r\n"});
    CHECK(answer.ends_with("\r\n1\r\n1\r\n"));
}

TEST_CASE("HEAD has the same head and no body") {
    const std::string answer = answer_to({"HEAD /page HTTP/1.1\r\n" + std::string(kClose)});
    CHECK(answer.find("Content-Length: 6\r\n") != std::string::npos);
    CHECK(answer.ends_with("\r\n\r\n"));
}

TEST_CASE("what cannot be served is refused") {
    CHECK(answer_to({get("/other")}).starts_with("HTTP/1.1 404 "));
    const std::string other = answer_to({"DELETE /page HTTP/1.1\r\n" + std::string(kClose)});
    CHECK(other.starts_with("HTTP/1.1 405 "));
    CHECK(other.find("\r\nAllow: GET\r\n") != std::string::npos);
    CHECK(answer_to({"nonsense\r\n\r\n"}).starts_with("HTTP/1.1 400 "));
    CHECK(answer_to({std::string(40'000, 'x')}).starts_with("HTTP/1.1 431 "));
    const std::string large = "POST /echo HTTP/1.1\r\nContent-Length: 11\r\n\r\n";
    CHECK(answer_to({large}).starts_with("HTTP/1.1 413 "));
    CHECK(answer_to({"POST /page HTTP/1.1\r\nContent-Length: 1\r\n\r\n"})
              .starts_with("HTTP/1.1 413 "));
}

TEST_CASE("a request that is refused by its head sends no body, and is not taken for two") {
    const std::string head = "POST /closed HTTP/1.1\r\nContent-Length: 20\r\n";
    const std::string refused = answer_to({head + "Expect: 100-continue\r\n\r\n"});
    CHECK(refused.starts_with("HTTP/1.1 403 "));
    CHECK(refused.find("100 Continue") == std::string::npos);
    CHECK(refused.find("Connection: close\r\n") != std::string::npos);
    const std::string both = answer_to({"GET /closed HTTP/1.1\r\n\r\n" + get("/page")});
    CHECK(both.find("403 Forbidden") != std::string::npos);
    CHECK(both.ends_with("hello\n"));
}

TEST_CASE("by default a handler gets no request that a web page may have sent") {
    const auto status_with = [](const std::string& headers) {
        const std::string head = "GET /page HTTP/1.1\r\n" + headers + "\r\n" + std::string(kClose);
        return answer_to({head}).substr(9, 3);
    };
    CHECK(status_with("User-Agent: curl/8.5.0") == "200");
    CHECK(status_with("Sec-Fetch-Site: none") == "403");
    CHECK(status_with("User-Agent: Mozilla/5.0") == "403");
    CHECK(status_with("Origin: null") == "403");
    // After DNS rebinding, another site's page has the same origin.
    CHECK(status_with("Sec-Fetch-Site: same-origin") == "403");
}

TEST_CASE("a client that says nothing is let go after a while") {
    Duration took;
    CHECK(answer_to({"GET /page"}, &took).empty());
    CHECK(took >= Server::kTimeout);
    CHECK(took < Server::kTimeout + seconds(5));
    CHECK(answer_to({"GET /page HTTP/1.1\r\n\r\n"}, &took).ends_with("hello\n"));
    CHECK(took >= Server::kIdleMax);
    CHECK(took < Server::kIdleMax + seconds(5));
}

TEST_CASE("a large body may take long, as long as it makes progress") {
    const auto upload = [](std::size_t piece_bytes) {
        const std::string piece(piece_bytes, 'x');
        const std::string head =
            "POST /upload HTTP/1.1\r\nContent-Length: " + std::to_string(3 * piece_bytes) + "\r\n" +
            std::string(kClose);
        return answer_to({head, piece, piece, piece}, nullptr, seconds(6));
    };
    CHECK(upload(1 << 20).ends_with("hello\n"));
    CHECK(upload(1 << 10).empty());
}

TEST_CASE("each request of a connection learns that its client has gone") {
    for (const std::size_t earlier : {0, 1, 2, 3}) {
        CAPTURE(earlier);
        Pages pages;
        Exchange exchange{.pieces = {earlier, "GET /page HTTP/1.1\r\n\r\n"}, .hangs_up = true};
        exchange.pieces.push_back(get("/wait"));
        bool is_stopped = false;
        sim::World world(3);
        sim::Host& web = world.add_host("web");
        sim::Host& client = world.add_host("client");
        web.ports().spawn.spawn(serve_for(web.ports(), pages, seconds(20), is_stopped));
        client.ports().spawn.spawn(ask(client.ports(), exchange));
        CHECK(world.run_until([&] { return pages.has_missed_client; }, seconds(10)));
        CHECK(world.run_until([&] { return is_stopped; }, seconds(200)));
    }
}

TEST_CASE("an address that has taken all connections does not keep another one out") {
    Pages pages;
    std::vector<Exchange> silent(Server::kConnectionsMax + 5);
    Exchange probe{.pieces = {get("/page")}};
    bool is_stopped = false;
    sim::World world(4);
    sim::Host& web = world.add_host("web");
    sim::Host& greedy = world.add_host("greedy");
    sim::Host& client = world.add_host("client");
    web.ports().spawn.spawn(serve_for(web.ports(), pages, seconds(5), is_stopped));
    for (Exchange& exchange : silent) greedy.ports().spawn.spawn(ask(greedy.ports(), exchange));
    world.run_for(seconds(1));
    CHECK(std::ranges::count(silent, true, &Exchange::is_done) == 5);
    client.ports().spawn.spawn(ask(client.ports(), probe));
    world.run_for(seconds(1));
    CHECK(probe.answer.ends_with("hello\n"));
    CHECK(std::ranges::count(silent, true, &Exchange::is_done) == 6);
    world.run_for(seconds(5));
    CHECK(is_stopped);
}

TEST_CASE("a stop does not wait for a client that holds its connection") {
    Pages pages;
    Exchange exchange{.pieces = {"GET /pa"}};
    bool is_stopped = false;
    sim::World world(2);
    sim::Host& web = world.add_host("web");
    sim::Host& client = world.add_host("client");
    web.ports().spawn.spawn(serve_for(web.ports(), pages, seconds(1), is_stopped));
    client.ports().spawn.spawn(ask(client.ports(), exchange));
    CHECK(world.run_until([&] { return is_stopped && exchange.is_done; }, seconds(2)));
    CHECK(pages.requests == 0);
}

port::Task<void> send_call(port::Ports ports, Call call, std::string* outcome) {
    co_await port::sleep_for(ports.clock, milliseconds(1));
    const auto reply = co_await fetch(ports, nullptr, std::move(call));
    *outcome = reply ? std::to_string(reply->status) + ' ' + reply->body : "failed";
}

port::Task<void> raise_after(port::Clock* clock, Duration delay, port::StopSignal* stopping) {
    co_await port::sleep_for(*clock, delay);
    stopping->raise();
}

/// The outcome of a call whose stop signal is raised after `stop`. The call must end within 2 s.
std::string call_outcome(Call call, Duration stop = seconds(150)) {
    Pages pages;
    bool is_stopped = false;
    std::string outcome;
    port::StopSignal stopping;
    call.stopping = &stopping;
    sim::World world(1);
    port::Ports& web = world.add_host("web").ports();
    port::Ports& client = world.add_host("client").ports();
    web.spawn.spawn(serve_for(web, pages, seconds(200), is_stopped));
    client.spawn.spawn(raise_after(&client.clock, stop, &stopping));
    client.spawn.spawn(send_call(client, std::move(call), &outcome));
    CHECK(world.run_until([&] { return !outcome.empty(); }, seconds(2)));
    REQUIRE(world.run_until([&] { return is_stopped; }, seconds(300)));
    return outcome;
}

TEST_CASE("a call of the client ends with the response, its timeout or its stop signal") {
    const auto call = [](const char* path, Duration timeout) {
        return single_call("GET", {.endpoint = {"web", 80}, .path = path}, timeout);
    };
    CHECK(call_outcome(call("/count", seconds(10))) == "200 from 321");
    CHECK(call_outcome(call("/wait", seconds(1))) == "failed");
    // Before connecting, while connecting, and while waiting for the response.
    for (const Duration stop : {Duration{0}, Duration{1'000'001}, seconds(1)}) {
        CHECK(call_outcome(call("/wait", seconds(10)), stop) == "failed");
    }
    Call head_only = call("/page", seconds(10));
    head_only.skips_body = true;
    CHECK(call_outcome(head_only) == "200 ");
}

}  // namespace
}  // namespace dlog::http
