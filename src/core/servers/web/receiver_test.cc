#include "web/receiver.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::web {
namespace {

using Kind = Receiver::Kind;

TEST_CASE("the user of a URL goes into a header, and not into the receiver's name") {
    const auto hook = parse_receiver(Kind::kWebhook, "http://Aladdin:open%20sesame@h:81?to=a@b#c");
    REQUIRE(hook);
    CHECK(hook->name() == "http://h:81");
    CHECK(hook->url.path == "/?to=a@b");
    // The example of RFC 7617 §2.
    CHECK(hook->authorization == "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
}

TEST_CASE("Alertmanager's path is added to its URL once") {
    for (const char* url : {"http://h/am", "http://h/am/", "http://h/am/api/v2/alerts"}) {
        CHECK(parse_receiver(Kind::kAlertmanager, url)->url.path == "/am/api/v2/alerts");
    }
    CHECK(parse_receiver(Kind::kAlertmanager, "http://[::1]:9093")->url.path == "/api/v2/alerts");
}

TEST_CASE("a wrong URL is refused without repeating it") {
    for (const char* url :
         {"u:secret@h", "ftp://u:secret@h", "http://u:secret@", "http://u:secret/x@h",
          "http://u:secret%@h", "http://h/secret\r\nX: y", "http://h:99999/secret"}) {
        const auto receiver = parse_receiver(Kind::kWebhook, url);
        REQUIRE_MESSAGE(!receiver, std::string(url));
        CHECK_FALSE(receiver.error().contains("secret"));
    }
}

}  // namespace
}  // namespace dlog::web
