#include "actors/format.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace dlog::actors {

TEST_CASE("compact JSON keeps numbers, and escapes what a terminal would interpret") {
    CHECK(compact_json(" {\"a b\" :\n[1.50, 123456789012345678901234567890]} ") ==
          R"({"a b":[1.50,123456789012345678901234567890]})");
    CHECK(!compact_json("\"\xC2\x9B\"").value().contains('\x9B'));
    CHECK(compact_json(std::string(100'000, '[') + std::string(100'000, ']')));
    for (const char* text : {"", "{", "1 2", "{\"a\":1},\"b\":2", "\xEF\xBB\xBF{}", "\"\xFF\""})
        CHECK_MESSAGE(!compact_json(text), text);
    CHECK(!compact_json(std::string_view("1\0x", 3)));
}

TEST_CASE("a reply is a result, which may be null, or an error") {
    CHECK(parse_reply(R"({"ok": null})").value().result == "null");
    const Reply error = parse_reply(R"({"error":{"code":"rejected","message":"no"}})").value();
    CHECK(!error.result);
    CHECK(error.error_code == "rejected");
    CHECK(error.error_message == "no");
    for (const char* text : {"", "{}", R"(["ok"])", R"({"ok":)"}) CHECK(!parse_reply(text));
}

TEST_CASE("a row separates the actor's fields from the host's columns") {
    const ActorRow row =
        parse_actor_row(R"({"a":null,"actor_version":2,"actor_runtime":{"restarts":3},"b":[1]})")
            .value();
    CHECK(row.fields == R"({"a":null,"b":[1]})");
    CHECK(row.version == 2);
    CHECK(row.runtime.number("restarts") == 3);
    CHECK(!parse_actor_row("[]"));
}

}  // namespace dlog::actors
