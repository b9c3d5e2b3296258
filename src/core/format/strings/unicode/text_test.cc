#include "strings/unicode/text.h"

#include <doctest/doctest.h>

namespace dlog::unicode {
namespace {

TEST_CASE("only the full case mappings depend on context and change the length") {
    CHECK(to_upper("straße ș") == "STRASSE Ș");
    CHECK(to_simple_upper("straße ș") == "STRAßE Ș");
    CHECK(to_lower("ΣΟΣ") == "σος");
    CHECK(to_simple_lower("ΣΟΣ") == "σοσ");
}

TEST_CASE("empty text and invalid UTF-8 are accepted") {
    CHECK(to_upper("").empty());
    CHECK(to_upper("a\xFF") == "A\uFFFD");
    CHECK(capitalize_words("a\xFF") == "A\uFFFD");
    CHECK(trim_left(trim_right("\u3000\xFF\u2003\n")) == "\xFF");
}

}  // namespace
}  // namespace dlog::unicode
