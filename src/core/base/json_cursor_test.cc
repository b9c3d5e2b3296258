#include "base/json_cursor.h"

#include <doctest/doctest.h>

namespace dlog {
namespace {

TEST_CASE("a JSON cursor returns the keys and values of an object as they are written") {
    JsonCursor cursor(R"( {"a\n" : [1, {}], "b":-0.5e+3} )");
    std::string seen;
    CHECK(cursor.take_children([&](std::string_view key) {
        seen.append(key).append("=").append(cursor.take_value(2)).append(";");
        return true;
    }));
    CHECK(seen == R"("a\n"=[1, {}];"b"=-0.5e+3;)");
    CHECK(cursor.is_at_end());
}

TEST_CASE("a JSON cursor rejects invalid values, and values that are nested too deeply") {
    for (const char* text : {"", "[1,]", "[01]", "1.", "-", "tru", R"({"a" 1})", "[1}", "\"a"}) {
        JsonCursor cursor(text);
        CHECK_MESSAGE(cursor.take_value(8).empty(), text);
        CHECK(!cursor.is_too_deep());
    }
    JsonCursor deep("[[[]]]");
    CHECK(deep.take_value(2).empty());
    CHECK(deep.is_too_deep());
    CHECK(deep.position() == 2);
}

TEST_CASE("a lenient JSON cursor accepts any bytes in a string, but no malformed escape") {
    for (const char* text : {"\"\t\"", "\"\xff\"", R"("\ud83d")"}) {
        CHECK(JsonCursor(text).take_string().empty());
        CHECK(JsonCursor(text, JsonCursor::Strings::kLenient).take_string().size() > 2);
    }
    for (const char* text : {R"("\x")", R"("\u12")", "\"\\"})
        CHECK(JsonCursor(text, JsonCursor::Strings::kLenient).take_string().empty());
}

TEST_CASE("unescaping joins surrogate pairs, and keeps the escape after a lone surrogate") {
    CHECK(string_in(R"("a\/\n\ud83d\ude00")") == "a/\n\xf0\x9f\x98\x80");
    CHECK(string_in(R"("\ud83d\u004b")") == "\xef\xbf\xbdK");
}

TEST_CASE("the depth of JSON ignores brackets in strings and unmatched closing brackets") {
    CHECK(json_depth(R"([{"a":"\"[[["},[]])") == 2);
    CHECK(json_depth("]]][[") == 2);
}

}  // namespace
}  // namespace dlog
