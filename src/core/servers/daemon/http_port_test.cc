// Tests access control on the HTTP listener of a complete node on the simulator.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "crypto/digest/base64.h"
#include "node/token_issuers.h"
#include "sasl/testing_tokens.h"
#include "sim/run_task.h"
#include "web/gateway.h"

namespace dlog::daemon {
namespace {

using broker::testing::Cluster;
using port::Task;

const sasl::testing::Issuer& issuer() {
    static const sasl::testing::Issuer kIssuer;
    return kIssuer;
}

node::NodeConfig asking_config() {
    node::NodeConfig config;
    config.sign_in = {.mechanisms = {sasl::Mechanism::kOauthBearer, sasl::Mechanism::kPlain},
                      .tokens = std::make_shared<node::TokenIssuers>(sasl::TokenRules{})};
    config.sign_in.tokens->replace(*sasl::KeySet::parse(issuer().key_set()));
    return config;
}

Task<http::Response> tell(std::string text) {
    co_return http::Response{.body = std::move(text)};
}

/// A node with one public HTTP endpoint, and one that echoes the caller's name and request body.
struct Port {
    explicit Port(node::NodeConfig config = asking_config(), bool admits_anonymous = false)
        : cluster(1, std::move(config)), gateway(core(), routes(), [this] { return is_serving; }) {
        run(start(admits_anonymous));
    }
    ~Port() {
        cluster.stop();
        run(gateway.stop());
    }

    node::Core& core() { return *cluster.program().node->cores()[0]; }
    static std::vector<web::Route> routes() {
        return {{.method = "GET",
                 .path = "/open",
                 .is_open = true,
                 .answer = [](const auto&, const auto&) { return tell("open"); }},
                {.method = "POST",
                 .path = "/name",
                 .body_bytes_max = 10,
                 .answer = [](const http::Request& request, const access::Caller& caller) {
                     return tell(caller.principal.name + " said " + request.body);
                 }}};
    }
    Task<void> start(bool admits_anonymous) {
        const auto bound = co_await gateway.start(
            {.listener = {.name = "HTTP", .listen = {"node", 80}, .advertised = {}},
             .admits_anonymous = admits_anonymous});
        CHECK(bound.has_value());
    }

    void run(Task<void> task) {
        CHECK(sim::run_task(cluster.world, cluster.host.ports(), std::move(task), seconds(60)));
    }

    static Task<void> exchange(port::Ports& ports, std::string request, std::string& answer) {
        auto connection = co_await ports.net.connect({"node", 80});
        if (!connection) co_return;
        std::vector<port::OutPart> parts;
        parts.emplace_back(Buffer::copy_of(as_bytes(request)));
        (void)co_await (*connection)->write(std::move(parts));
        std::uint8_t chunk[512];
        while (true) {
            const auto count = co_await (*connection)->read(chunk);
            if (!count || *count == 0) break;
            answer += as_text(ByteView(chunk, *count));
        }
    }
    /// Returns the bytes received until the connection closes.
    std::string ask(std::string request) {
        std::string answer;
        port::Ports& ports = cluster.client.ports();
        CHECK(sim::run_task(cluster.world, ports, exchange(ports, std::move(request), answer),
                            seconds(200)));
        return answer;
    }
    std::string post(const std::string& authorization, std::string_view last = "close") {
        return "POST /name HTTP/1.1\r\nContent-Length: 2\r\nConnection: " + std::string(last) +
               "\r\n" + (authorization.empty() ? "" : "Authorization: " + authorization + "\r\n") +
               "\r\nhi";
    }

    Cluster cluster;
    bool is_serving = true;
    web::Gateway gateway;
};

constexpr std::string_view kOpen = "GET /open HTTP/1.1\r\nConnection: close\r\n\r\n";

std::string bearer(const std::string& user) {
    return "Bearer " + issuer().sign(R"({"sub":")" + user + R"(","exp":99999999999})");
}

TEST_CASE("HTTP: whoever signs in is the caller, for each request of a connection by itself") {
    Port port;
    CHECK(port.ask(port.post(bearer("ann"))).ends_with("\r\n\r\nann said hi"));
    const std::string both =
        port.ask(port.post(bearer("ann"), "keep-alive") + port.post(bearer("bob")));
    CHECK(both.contains("\r\n\r\nann said hi"));
    CHECK(both.ends_with("\r\n\r\nbob said hi"));
}

TEST_CASE("HTTP: whoever does not sign in is asked to, and reaches what is open") {
    Port port;
    const std::string refused = port.ask(port.post(""));
    CHECK(refused.starts_with("HTTP/1.1 401 "));
    CHECK(refused.contains("WWW-Authenticate: Bearer realm=\"dlog\", Basic realm=\"dlog\""));
    const std::string wrong = "Basic " + digest::to_base64(as_bytes("ann:sesame"));
    CHECK(port.ask(port.post(wrong)).ends_with("The user name or the password is wrong.\n"));
    const std::string forged = port.ask(port.post(bearer("ann") + "x"));
    CHECK(forged.starts_with("HTTP/1.1 401 "));
    CHECK(forged.contains("The token was rejected"));
    CHECK(port.ask(port.post("Digest x")).starts_with("HTTP/1.1 401 "));
    CHECK(port.ask(std::string(kOpen)).ends_with("\r\n\r\nopen"));
}

TEST_CASE("HTTP: no password is asked for where others could read it") {
    Port port(node::NodeConfig{});
    const std::string refused = port.ask(port.post(""));
    CHECK(refused.starts_with("HTTP/1.1 403 "));
    CHECK_FALSE(refused.contains("WWW-Authenticate"));
}

TEST_CASE("HTTP: strangers ask where the node admits them") {
    Port port(node::NodeConfig{}, true);
    CHECK(port.ask(port.post("")).ends_with("\r\n\r\nANONYMOUS said hi"));
}

TEST_CASE("HTTP: pages of other sites reach only what is open") {
    Port port(node::NodeConfig{}, true);
    for (const char* const header :
         {"Host: evil.example", "Origin: http://evil.example", "Sec-Fetch-Site: cross-site"}) {
        CAPTURE(header);
        const std::string line = std::string(header) + "\r\nConnection: close\r\n\r\n";
        CHECK(port.ask("POST /name HTTP/1.1\r\n" + line).starts_with("HTTP/1.1 403 "));
        CHECK(port.ask("GET /open HTTP/1.1\r\n" + line).ends_with("\r\n\r\nopen"));
    }
}

TEST_CASE("HTTP: open pages are answered before the node serves and when it is full") {
    node::NodeConfig config = asking_config();
    config.connections_max = 0;
    Port port(std::move(config));
    const std::string crowded = port.ask(port.post(bearer("ann")));
    CHECK(crowded.starts_with("HTTP/1.1 503 "));
    CHECK(crowded.contains("max.connections is reached"));
    port.is_serving = false;
    const std::string early = port.ask(port.post(bearer("ann")));
    CHECK(early.starts_with("HTTP/1.1 503 "));
    CHECK(early.contains("Retry-After: 1\r\n"));
    CHECK(port.ask(std::string(kOpen)).ends_with("\r\n\r\nopen"));
}

TEST_CASE("HTTP: a path that is not there, and a method that it does not have") {
    Port port;
    const std::string unknown = port.ask("GET /x HTTP/1.1\r\nConnection: close\r\n\r\n");
    CHECK(unknown.starts_with("HTTP/1.1 404 "));
    CHECK(unknown.ends_with("There is no such path. Available paths: /open, /name.\n"));
    const std::string method = port.ask("GET /name HTTP/1.1\r\nConnection: close\r\n\r\n");
    CHECK(method.contains("\r\nAllow: POST\r\n"));
}

}  // namespace
}  // namespace dlog::daemon
