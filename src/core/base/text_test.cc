#include "base/text.h"

#include <doctest/doctest.h>

using namespace dlog;

namespace {

std::string json(std::string_view text) {
    std::string out;
    append_json_text(out, text);
    return out;
}

}  // namespace

TEST_CASE("a number is padded with zeros, and never cut") {
    CHECK(zero_padded(7, 3) == "007");
    CHECK(zero_padded(1234, 3) == "1234");
}

TEST_CASE("a name from outside cannot steer the terminal, and stays another than its neighbours") {
    CHECK(printable("plain") == "plain");
    CHECK(printable("caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x9f") ==
          "caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x9f");
    CHECK(printable("a\x1b[2Jb\x7f\n") == "a\\x1b[2Jb\\x7f\\x0a");
    CHECK(printable("\xc2\x9b"
                    "2J") == "\\xc2\\x9b2J");                       // CSI as one C1 control
    CHECK(printable("a\xe2\x80\xaetxt") == "a\\xe2\\x80\\xaetxt");  // right-to-left override
}

TEST_CASE("what is not UTF-8 is told from what is") {
    CHECK(is_utf8(""));
    CHECK(is_utf8("\x7f\xc2\x80\xdf\xbf\xe0\xa0\x80\xef\xbf\xbf\xf0\x90\x80\x80\xf4\x8f\xbf\xbf"));
    for (const char* const bytes : {"\x80", "\xc0\x80", "\xc1\xbf", "\xe0\x9f\xbf", "\xed\xa0\x80",
                                    "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5", "\xe2\x82"}) {
        CAPTURE(bytes);
        CHECK_FALSE(is_utf8(bytes));
    }
    CHECK(printable("\xff\xe2\x82") == "\\xff\\xe2\\x82");
}

TEST_CASE("JSON text is exact and has nothing that steers a terminal") {
    CHECK(json("a\"b\\c\n\t\x1b[2J\x7f") == "a\\\"b\\\\c\\n\\t\\u001B[2J\\u007F");
    CHECK(json("\xc2\x9b\xe2\x80\xae\xc3\xa9") == "\\u009B\\u202E\xc3\xa9");
    CHECK(json("a\xff") == "a\xef\xbf\xbd");
}
