#include "http/request_head.h"

#include <doctest/doctest.h>

namespace dlog::http {
namespace {

RequestHead parse(std::string_view head) {
    auto result = parse_request_head(head);
    REQUIRE(result.has_value());
    return *std::move(result);
}

StatusCode refused(std::string_view head) {
    const auto result = parse_request_head(head);
    return result ? 0 : result.error();
}

TEST_CASE("a request's path, query and header fields are read") {
    const RequestHead head =
        parse("GET /a%20b?q=x%2By+z&empty&n=1 HTTP/1.1\r\nHost: a\r\nX-Note:  two words \r\n\r\n");
    CHECK(head.method == "GET");
    CHECK(head.path == "/a b");
    REQUIRE(head.parameter("q") != nullptr);
    CHECK(*head.parameter("q") == "x+y z");
    CHECK(*head.parameter("empty") == "");
    CHECK(head.parameter("other") == nullptr);
    REQUIRE(head.header("x-note") != nullptr);
    CHECK(*head.header("x-note") == "two words");
    CHECK(head.keeps_alive);
    CHECK(head.body_bytes == 0);
}

TEST_CASE("a connection is kept as the client's version and its wish say (RFC 9112 §9.3)") {
    CHECK(parse("GET / HTTP/1.1\r\n\r\n").keeps_alive);
    CHECK(!parse("GET / HTTP/1.1\r\nConnection: Close\r\n\r\n").keeps_alive);
    CHECK(!parse("GET / HTTP/1.0\r\n\r\n").keeps_alive);
    CHECK(parse("GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n").keeps_alive);
}

TEST_CASE("what is no request is refused") {
    for (const std::string_view head :
         {"", "\r\n\r\n", "GET\r\n\r\n", "GET / SMTP\r\n\r\n", "GET metrics HTTP/1.1\r\n\r\n",
          "GET /%zz HTTP/1.1\r\n\r\n", "GET /%00 HTTP/1.1\r\n\r\n", "G(T / HTTP/1.1\r\n\r\n",
          "GET /a b HTTP/1.1\r\n\r\n", "GET / HTTP/1.1\r\nno colon\r\n\r\n",
          "GET / HTTP/1.1\r\nName : x\r\n\r\n", "GET / HTTP/1.1\r\nA: x\r\n  folded\r\n\r\n",
          "GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\r\nA: x\rB: y\r\n\r\n",
          "GET / HTTP/1.1\r\nA: x\r\n"}) {
        CAPTURE(head);
        CHECK(refused(head) == 400);
    }
    CHECK(refused("GET / HTTP/2\r\n\r\n") == 505);
}

TEST_CASE("a request whose end two readers could see at different places is refused") {
    const std::string post = "POST / HTTP/1.1\r\n";
    CHECK(refused(post + "Content-Length: 1\r\nContent-Length: 1\r\n\r\n") == 400);
    CHECK(refused(post + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n") == 400);
    CHECK(refused(post + "Content-Length: +1\r\n\r\n") == 400);
    CHECK(refused(post + "Content-Length: 99999999999999999999\r\n\r\n") == 400);
    CHECK(refused(post + "Transfer-Encoding: gzip, chunked\r\n\r\n") == 501);
    CHECK(refused("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n") == 400);
    CHECK(parse(post + "Transfer-Encoding: Chunked\r\n\r\n").is_chunked);
    CHECK(parse(post + "Content-Length: 12\r\n\r\n").body_bytes == 12);
}

TEST_CASE("a form has at most 10,000 parameters") {
    std::string form;
    for (int i = 0; i < 10'000; ++i) form += "a=b&";
    CHECK(parse_parameters(form).has_value());
    CHECK_FALSE(parse_parameters(form + "a=b").has_value());
}

}  // namespace
}  // namespace dlog::http
