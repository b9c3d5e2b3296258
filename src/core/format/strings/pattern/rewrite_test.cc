#include "strings/pattern/rewrite.h"

#include <doctest/doctest.h>

namespace dlog::pattern {
namespace {

std::string rewritten(const char* pattern, const char* replacement, const char* text) {
    const auto rewrite = Rewrite::make(pattern, replacement);
    REQUIRE_MESSAGE(rewrite, rewrite.error());
    return rewrite->apply(text).value_or("(no match)");
}

TEST_CASE("text is rewritten as Java does it") {
    CHECK(rewritten("^CN=(.*?),O=(.*)$", "$1@$2", "CN=ann,O=x") == "ann@x");
    CHECK(rewritten("CN=(.*?)", "$1", "OU=x") == "(no match)");
    // "abc".replaceAll(".*", "x") is "xx".
    CHECK(rewritten(".*", "x", "abc") == "xx");
    CHECK(rewritten("(a)(b)?.*$", "$2-", "ac") == "-");
    CHECK(rewritten("(?P<who>.+)", "${who}", "ann") == "ann");
    CHECK(rewritten("(.)x*", "<$1>", "\xc3\xa4xx") == "<\xc3\xa4>");
}

TEST_CASE("numbers of groups are read as Kafka reads them") {
    CHECK(rewritten("(.+)", "$1$4", "a") == "a$4");
    CHECK(rewritten("(.+)", "$12", "a") == "a2");
    CHECK(rewritten("(.+)", "$0\\$1\\\\", "a") == "a$1\\");
}

TEST_CASE("what Java would refuse at each connection is refused at once") {
    CHECK(!Rewrite::make("(", "x"));
    CHECK(!Rewrite::make(".+", "$1"));
    for (const char* replacement : {"$", "$x", "${none}", "${", "\\"}) {
        CHECK(!Rewrite::make("(.+)", replacement));
    }
}

}  // namespace
}  // namespace dlog::pattern
