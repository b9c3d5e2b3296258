#include "http/response_parser.h"

#include <doctest/doctest.h>

namespace dlog::http {
namespace {

TEST_CASE("an answer is read whatever its status, and what is none is refused") {
    const auto conflict =
        parse_answer("HTTP/1.0 409 Conflict\r\nContent-Type: text/x.tlog.size\r\n\r\n17\n");
    REQUIRE(conflict);
    CHECK(conflict->status == 409);
    CHECK(conflict->reason == " Conflict");
    CHECK(conflict->body == "17\n");
    CHECK(parse_answer("HTTP/1.1 200\r\n\r\n")->status == 200);
    CHECK_FALSE(parse_answer("HTTP/1.1 OK\r\n\r\n"));
    CHECK_FALSE(parse_answer("HTTP/1.1\r\n\r\n"));
    CHECK_FALSE(parse_answer("HTTP/1.1 200 OK\r\n"));
    CHECK_FALSE(parse_answer("\x15\x03\x01"));
    CHECK_FALSE(parse_answer(std::string(kHttpBytesMax + 1, 'x')));
}

TEST_CASE("a URL names a host, a port or the usual one, and a path") {
    const auto plain = parse_url("http://localhost:9645/w/1");
    REQUIRE(plain);
    CHECK_FALSE(plain->is_secure);
    CHECK(plain->endpoint == port::Endpoint{.host = "localhost", .port = 9645});
    CHECK(plain->path == "/w/1");
    const auto secure = parse_url("https://example.org");
    REQUIRE(secure);
    CHECK(secure->is_secure);
    CHECK(secure->endpoint == port::Endpoint{.host = "example.org", .port = 443});
    CHECK(secure->path == "/");
    for (const char* wrong : {"", "example.org", "ftp://example.org", "http://", "http:///path"}) {
        CHECK_FALSE(parse_url(wrong));
    }
}

}  // namespace
}  // namespace dlog::http
