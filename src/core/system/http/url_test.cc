#include "http/url.h"

#include <doctest/doctest.h>

namespace dlog::http {
namespace {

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
    for (const char* wrong :
         {"", "example.org", "ftp://example.org", "http://", "http:///path", "http://h\r\n"}) {
        CHECK_FALSE(parse_url(wrong));
    }
}

}  // namespace
}  // namespace dlog::http
