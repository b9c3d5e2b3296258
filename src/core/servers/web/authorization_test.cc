#include "web/authorization.h"

#include <doctest/doctest.h>

namespace dlog::web {
namespace {

TEST_CASE("a password is said as PLAIN says it, and may hold colons (RFC 7617 §2)") {
    // "Aladdin:open sesame" is the RFC's own example, the second one is "ann:a:b".
    const auto first = parse_authorization("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
    REQUIRE(first.has_value());
    CHECK(first->mechanism == sasl::Mechanism::kPlain);
    CHECK(first->message == std::string("\0Aladdin\0open sesame", 20));
    CHECK(parse_authorization("bAsIc   YW5uOmE6Yg==")->message == std::string("\0ann\0a:b", 8));
}

TEST_CASE("a token is said as OAUTHBEARER says it (RFC 7628 §3.1)") {
    const auto token = parse_authorization("Bearer a.b.c");
    REQUIRE(token.has_value());
    CHECK(token->mechanism == sasl::Mechanism::kOauthBearer);
    CHECK(token->message ==
          "n,,\x01"
          "auth=Bearer a.b.c\x01\x01");
}

TEST_CASE("what is neither is refused in words") {
    for (const char* const value :
         {"", "Basic", "Basic !", "Basic YW5u", "Digest a", "Basic AGE6Yg=="}) {
        CAPTURE(value);
        CHECK_FALSE(parse_authorization(value).has_value());
    }
}

}  // namespace
}  // namespace dlog::web
