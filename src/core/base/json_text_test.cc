#include "base/json_text.h"

#include <doctest/doctest.h>

using namespace dlog;

TEST_CASE("a string of JSON has the shortest escapes, and only those that it needs") {
    std::string json;
    append_json_string(json, "\"a/\\\b\f\n\r\t\x1f\x7f\xc2\x9b\xe2\x80\xae\"");
    CHECK(json == "\"\\\"a/\\\\\\b\\f\\n\\r\\t\\u001F\x7f\xc2\x9b\xe2\x80\xae\\\"\"");

    std::string zero;
    append_json_string(zero, {"\0", 1});
    CHECK(zero == R"("\u0000")");

    std::string empty;
    append_json_string(empty, "");
    CHECK(empty == R"("")");
}
