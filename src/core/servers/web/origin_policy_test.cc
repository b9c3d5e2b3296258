#include "web/origin_policy.h"

#include <doctest/doctest.h>

#include <utility>

namespace dlog::web {
namespace {

using Headers = std::vector<std::pair<std::string, std::string>>;

const Site& site() {
    static const Site kSite({"Db1.example.org", "box"}, {"db.example.org", "intern:8443"});
    return kSite;
}

bool is_let_in(Headers headers) {
    http::RequestHead head;
    head.headers = std::move(headers);
    return !site().reject(head);
}

TEST_CASE("programs ask the node by its names and by any address") {
    CHECK(is_let_in({}));
    for (const char* const host :
         {"localhost", "LOCALHOST:9644", "localhost.", "box:9644", "db1.example.org", "127.0.0.1",
          "10.0.0.7:9644", "[::1]", "[fe80::1]:9644", "db.example.org", "intern"}) {
        CAPTURE(host);
        CHECK(is_let_in({{"host", host}}));
    }
}

TEST_CASE("a foreign name that leads to the node is refused (DNS rebinding)") {
    for (const char* const host :
         {"", "evil.example", "evil.example:9644", "localhost.evil.example",
          "127.0.0.1.evil.example", "127.0.0.1:9644.evil.example", "127.0.0.1:", "[::1",
          "[::1]evil.example", "::1", "1.2.3", "localhost@evil.example", "evil.example/localhost",
          "box2"}) {
        CAPTURE(host);
        CHECK_FALSE(is_let_in({{"host", host}}));
    }
}

TEST_CASE("the node's own pages ask it, also through a proxy") {
    CHECK(is_let_in({{"host", "127.0.0.1:9644"}, {"origin", "http://127.0.0.1:9644"}}));
    CHECK(
        is_let_in({{"host", "box"}, {"origin", "https://Box"}, {"sec-fetch-site", "same-origin"}}));
    CHECK(is_let_in({{"host", "127.0.0.1:9644"}, {"origin", "https://db.example.org"}}));
    CHECK(is_let_in({{"host", "127.0.0.1:9644"}, {"origin", "https://intern:8443"}}));
}

TEST_CASE("pages of other sites do not, also those of other ports of the same machine") {
    for (const char* const origin :
         {"http://evil.example", "null", "", "http://", "http://127.0.0.1:8080", "http://127.0.0.1",
          "http://localhost:9644", "https://intern", "file://",
          "http://127.0.0.1:9644.evil.example"}) {
        CAPTURE(origin);
        CHECK_FALSE(is_let_in({{"host", "127.0.0.1:9644"}, {"origin", origin}}));
    }
    for (const char* const relation : {"cross-site", "same-site", "none", ""}) {
        CAPTURE(relation);
        CHECK_FALSE(is_let_in({{"host", "127.0.0.1:9644"}, {"sec-fetch-site", relation}}));
    }
}

TEST_CASE("a browser must show that a request comes from the node's own page") {
    for (const std::string host : {"0.0.0.0:9644", "[::ffff:7f00:1]:9644", "10.0.0.7", "box"}) {
        CAPTURE(host);
        const auto passes = [&](const std::string& name, const std::string& value) {
            return is_let_in({{"host", host}, {"user-agent", "Mozilla/5.0 (X11)"}, {name, value}});
        };
        CHECK(passes("origin", "http://" + host));
        CHECK(passes("sec-fetch-site", "same-origin"));
        CHECK(passes("x-requested-with", "console"));
        CHECK_FALSE(passes("x-requested-with", "com.example.app"));
        CHECK_FALSE(passes("referer", "http://" + host + "/index.html"));
        CHECK_FALSE(passes("accept", "*/*"));
        for (const char* const agent : {"curl/8.5.0", "Mozilla/5.0 (Linux) PowerShell/7.4.1"}) {
            CHECK(is_let_in({{"host", host}, {"user-agent", agent}}));
        }
    }
}

}  // namespace
}  // namespace dlog::web
